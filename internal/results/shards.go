package results

import (
	"fmt"
	"maps"
	"slices"
)

// A shardedCommand is a command whose seeds are divided among several machines, each of which runs one shard.
type shardedCommand struct {
	name   string
	shards int
}

// A scenarioSet has names such as "election/ReElection of my raft".
type scenarioSet map[string]bool

// shardProblems returns the shards that left no results, and those that lack scenarios of other shards.
func shardProblems(lines []Line) (all []Problem) {
	var commands []shardedCommand
	ran := map[shardedCommand]map[int]scenarioSet{} // the scenarios of each shard
	var scenarios scenarioSet                       // of the shard that wrote the present line, or nil
	for _, line := range lines {
		switch b := line.Started; {
		case line.Origin != nil: // Another file begins.
			scenarios = nil
		case b != nil && b.Shards > 0:
			c := shardedCommand{name: b.Name, shards: b.Shards}
			if ran[c] == nil {
				commands = append(commands, c)
				ran[c] = map[int]scenarioSet{}
			}
			if ran[c][b.Shard] == nil {
				ran[c][b.Shard] = scenarioSet{}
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
func (c shardedCommand) problems(ran map[int]scenarioSet) (all []Problem) {
	union := scenarioSet{}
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
			missing := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return scenarios[name] })
			all = append(all, Problem{
				Where: fmt.Sprintf("%s, shard %d of %d", c.name, shard, c.shards),
				Text:  "other shards ran scenarios that this one did not run: " + listFirst(missing),
			})
		}
	}
	if absent != nil {
		all = append(all, Problem{
			Where: c.name, Text: fmt.Sprintf("of %d shards, these left no results: %s", c.shards, listFirst(absent)),
		})
	}
	return all
}
