# ovsdb-server is the database of Open vSwitch and OVN, with a Raft in C.
#   apt-get install openvswitch-common python3
name: ovsdb-server
joins: true
command: |
  {{if .Number -}}
  test -e db || ovsdb-tool join-cluster db KV tcp:{{.Host}}:6644 tcp:{{index .Hosts 0}}:6644
  {{- else -}}
  test -e db || ovsdb-tool create-cluster db schema tcp:{{.Host}}:6644
  {{- end}}
  exec /usr/sbin/ovsdb-server --remote=ptcp:6640 --unixctl=/tmp/control -vsyslog:off db
files:
  schema: |
    {"name": "KV", "tables": {"T": {"isRoot": true, "columns": {"k": {"type": "string"}, "v": {"type": "string"}}}}}
client:
  command: /usr/bin/python3 client.py
  operations: [get, put]
known:
  - property: Linearizability
    fact: unsynced-after-restart
    reason: a restarted follower acknowledges entries that it has read from its log file, without syncing that file
  - property: Recovery
    pattern: advances commit index|skips past expected index
    reason: a follower keeps an entry in memory that it could not write, so its log file later has a gap
  - property: Stuck
    pattern: "accept failed: Too many open files"
    reason: a server without free descriptors retries accept without a pause
  - property: Service Liveness
    # At least 10 MB are queued for a peer, which times out and then rejects the entries because of their term.
    pattern: (?s)raft-backlog-kB:\d{5}.*?starting election.*?rejecting term \d+ < current term \d+ received in append_req
    reason: a follower never catches up if its backlog takes longer to transfer than an election timeout
  - property: Service Liveness
    pattern: (?s)(sending backlog exceeded maximum number of messages.*?){3}
    reason: new entries queue behind a follower's backlog until the leader drops the connection and starts over
