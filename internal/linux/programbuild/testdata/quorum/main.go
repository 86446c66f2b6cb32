// Quorum is a replicated key-value server without a leader (Attiya, Bar-Noy and Dolev, 1995). A read and a write each
// ask a majority twice. Its arguments are a bug, its number, and the hosts of all servers.
package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// An entry is a value of a key. The one with the highest version and then the highest value is the latest.
type entry struct {
	Key, Value string
	Version    int
}

func (e entry) isAfter(other entry) bool {
	return e.Version > other.Version || e.Version == other.Version && e.Value > other.Value
}

var (
	bug, me, hosts = os.Args[1], os.Args[2], os.Args[3:]

	mu         sync.Mutex
	latest     = map[string]entry{}
	file       *os.File
	isRestart  bool
	clientPuts int
)

func main() {
	if bug == "sleeps" { // This is correct.
		time.Sleep(30 * time.Second)
	}
	if bug == "sleeps-and-leaks" {
		time.Sleep(3 * time.Second)
		leakSessions()
	}
	if bug == "computes" && me == "0" { // This is correct, too.
		var sum [sha256.Size]byte
		for range 200_000_000 {
			sum = sha256.Sum256(sum[:])
		}
	}
	if bug == "init" { // This is a command for the operator.
		check(os.WriteFile("initialized", []byte("yes"), 0o666))
		return
	}
	if mark, _ := os.ReadFile("initialized"); bug == "needs-init" && string(mark) != "yes" {
		log.Fatal("run init first")
	}
	if bug == "maps-log" || bug == "maps-log-without-sync" { // The first one is correct.
		loadMapped()
	} else {
		load()
	}
	if bug == "maps" {
		changeMappedFile()
	}
	if bug == "one-copy" {
		go ping()
	}
	if bug == "gives-up-on-peers" {
		go watchPeers()
	}
	http.HandleFunc("POST /exchange", exchange)
	http.HandleFunc("GET /local/{key}", func(w http.ResponseWriter, r *http.Request) {
		if bug != "hides-an-empty-copy" || me != "2" {
			io.WriteString(w, keep(entry{Key: r.PathValue("key")}).Value)
		}
	})
	http.HandleFunc("GET /large/{name}", func(w http.ResponseWriter, r *http.Request) {
		value, _ := large.Load(r.PathValue("name"))
		w.Write(value.([]byte))
	})
	http.HandleFunc("/{key}", serveClient)
	if bug == "one-client-port" && me == "0" {
		go http.ListenAndServe(":81", nil)
	}
	log.Fatal(http.ListenAndServe(":80", nil))
}

func load() {
	old, err := os.ReadFile("log")
	isRestart = err == nil
	file, err = os.OpenFile("log", os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o666)
	check(err)
	complete := 0
	for line := range bytes.Lines(old) {
		var e entry
		if !bytes.HasSuffix(line, []byte("\n")) || json.Unmarshal(line, &e) != nil {
			break
		}
		latest[e.Key], complete = e, complete+len(line)
	}
	if bug == "keeps-torn-tail" {
		complete = len(old)
	}
	check(errors.Join(file.Truncate(int64(complete)), file.Sync()))
}

// keep saves an entry if it is the latest one, and returns the latest one.
func keep(e entry) entry {
	mu.Lock()
	defer mu.Unlock()
	if e.isAfter(latest[e.Key]) && (bug != "has-1000-keys" || len(latest) < 1000 || latest[e.Key].Version > 0) {
		if bug == "cuts-values" {
			e.Value = e.Value[:min(len(e.Value), 4096)]
		}
		save(e)
		latest[e.Key] = e
	}
	return latest[e.Key]
}

func save(e entry) {
	if mapped != nil {
		saveMapped(e)
		return
	}
	if bug == "needs-all-and-stores-nothing" {
		return
	}
	check(json.NewEncoder(file).Encode(e))
	if bug != "maps" {
		check(file.Sync())
	}
}

func exchange(w http.ResponseWriter, r *http.Request) {
	var e entry
	if json.NewDecoder(r.Body).Decode(&e) == nil && !(bug == "leaves" && me == "2" && isRestart) {
		json.NewEncoder(w).Encode(keep(e))
	}
}

// askMajority sends an entry to all servers, and returns the latest one that a majority has.
func askMajority(ctx context.Context, e entry) (entry, error) {
	among := hosts
	if bug == "one-copy" {
		among = hosts[:1]
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	answers := make(chan entry, len(among))
	body, _ := json.Marshal(e)
	for _, host := range among {
		go func() {
			var answer entry
			if post(host, body, &answer) == nil {
				answers <- answer
			}
		}()
	}
	needed := len(among)/2 + 1
	if strings.HasPrefix(bug, "needs-all") {
		needed = len(among)
	}
	for range needed {
		select {
		case answer := <-answers:
			if answer.isAfter(e) {
				e = answer
			}
		case <-ctx.Done():
			return e, errors.New("no majority")
		}
	}
	return e, nil
}

var peers = &http.Client{Timeout: time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 10}}

func post(host string, body []byte, answer *entry) error {
	reply, err := peers.Post("http://"+host+"/exchange", "", bytes.NewReader(body))
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	return json.NewDecoder(reply.Body).Decode(answer)
}

// hasGivenUp means that some peer has not answered for ten seconds.
var hasGivenUp atomic.Bool

func watchPeers() {
	allAnsweredAt := time.Now()
	isSilent := func(host string) bool { return post(host, []byte("{}"), new(entry)) != nil }
	for range time.Tick(time.Second) {
		if !slices.ContainsFunc(hosts, isSilent) {
			allAnsweredAt = time.Now()
		}
		hasGivenUp.Store(time.Since(allAnsweredAt) > 10*time.Second)
	}
}

func serveClient(w http.ResponseWriter, r *http.Request) {
	if bug == "one-copy" && me == "1" {
		http.Redirect(w, r, "http://"+hosts[0]+r.URL.Path, http.StatusTemporaryRedirect)
		return
	}
	value, err := io.ReadAll(r.Body)
	e := entry{Key: r.PathValue("key")}
	if bug == "gives-up-on-peers" && len(value) > 0 && hasGivenUp.Load() {
		err = errors.New("the cluster is degraded")
	}
	if bug == "refuses-new-keys" && len(value) > 0 && strings.HasPrefix(e.Key, "once") {
		err = errors.New("there are too many keys")
	}
	if bug == "keeps-large-values" && len(value) > 4096 { // The other servers get only its place.
		large.Store(string(value[:20]), value)
		value = []byte("at " + hosts[me[0]-'0'] + "/large/" + string(value[:20]))
	}
	if bug == "limits-values" && len(value) > 1000 { // This is correct.
		err = errors.New("the value is too large")
	}
	if err == nil {
		e, err = askMajority(r.Context(), e)
	}
	if r.Method == http.MethodPut {
		e.Value, e.Version = string(value), e.Version+1
		if clientPuts++; bug == "refuses" && strings.HasPrefix(e.Key, "k") && clientPuts%4 != 0 {
			err = errors.New("try again")
		}
	}
	if err == nil {
		_, err = askMajority(r.Context(), e)
	}
	if bug == "gives-up" && r.Method == http.MethodPut && err != nil {
		time.Sleep(2 * time.Second)
		err = nil
	}
	if place, isLarge := strings.CutPrefix(e.Value, "at "); isLarge && err == nil {
		e.Value, err = fetch(place)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	io.WriteString(w, e.Value)
}

// large has the values that only this server knows.
var large sync.Map

func fetch(place string) (string, error) {
	reply, err := peers.Get("http://" + place)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	value, err := io.ReadAll(reply.Body)
	return string(value), err
}

// leakSessions opens a session at each peer. A server never frees the sessions of a peer's earlier processes.
func leakSessions() {
	const mostPerPeer = 7
	sessions := map[string]int{}
	http.HandleFunc("GET /session/{peer}", func(_ http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		sessions[r.PathValue("peer")]++
		if sessions[r.PathValue("peer")] > mostPerPeer {
			log.Fatal("too many sessions")
		}
	})

	for _, host := range hosts {
		go fetch(host + "/session/" + me)
	}
}

// ping makes the servers look like a cluster.
func ping() {
	for range time.Tick(time.Second) {
		for _, host := range hosts {
			post(host, []byte("{}"), new(entry))
		}
	}
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
