package results

import (
	"fmt"
	"maps"
	"slices"
)

// A command is what several machines share. Each of them runs one shard.
type command struct {
	name   string
	shards int
}

// shardProblems returns the shards that left no results, and those that lack scenarios of other shards.
func shardProblems(lines []Line) (all []Problem) {
	var commands []command
	ran := map[command]map[int]map[string]bool{} // the scenarios of each shard
	var scenarios map[string]bool                // of the shard that wrote the present line, or nil
	for _, line := range lines {
		switch b := line.Started; {
		case line.Origin != nil:
			scenarios = nil
		case b != nil && b.Shards > 0:
			c := command{b.Name, b.Shards}
			if ran[c] == nil {
				commands, ran[c] = append(commands, c), map[int]map[string]bool{}
			}
			if ran[c][b.Shard] == nil {
				ran[c][b.Shard] = map[string]bool{}
			}
			scenarios = ran[c][b.Shard]
		case line.Run != nil && scenarios != nil:
			scenarios[line.Run.Name()+" of "+line.Run.Implementation] = true
		}
	}
	for _, c := range commands {
		all = append(all, c.problems(ran[c])...)
	}
	return all
}

// problems compares the scenarios that each shard ran.
func (c command) problems(ran map[int]map[string]bool) (all []Problem) {
	union := map[string]bool{}
	for _, scenarios := range ran {
		maps.Copy(union, scenarios)
	}
	names := slices.Sorted(maps.Keys(union))
	var absent []string
	for shard := 1; shard <= c.shards; shard++ {
		scenarios, started := ran[shard]
		if !started {
			absent = append(absent, fmt.Sprint(shard))
		} else if len(scenarios) < len(names) {
			lacking := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return scenarios[name] })
			all = append(all, Problem{
				Where: fmt.Sprintf("%s, shard %d of %d", c.name, shard, c.shards),
				Text:  "other shards ran scenarios that this one did not run: " + some(lacking),
			})
		}
	}
	if absent != nil {
		all = append(all, Problem{
			Where: c.name, Text: fmt.Sprintf("of %d shards, these left no results: %s", c.shards, some(absent)),
		})
	}
	return all
}
