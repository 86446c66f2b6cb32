# dqlite is SQLite on Canonical's Raft in C. Its demo is a server in Go with an API of HTTP.
#   apt-get install go-dqlite
name: dqlite
joins: true
sizes: [1, 3]
command: >
  exec dqlite-demo --dir data --api {{.Host}}:8000 --db {{.Host}}:9000
  {{if .Number}} --join {{index .Hosts 0}}:9000 {{end}}
known:
  - property: Linearizability
    fact: stale-read-in-partition
    reason: an old leader answers a read with old data
    url: https://github.com/canonical/go-dqlite/issues/207
  - property: Linearizability
    fact: duplicate-after-disconnect
    reason: the driver returns ErrBadConn for a statement that it has already sent, so database/sql executes it again
  - property: Service Liveness
    pattern: 'Error: call (query|exec)-sql \(budget \S+\): receive: header: EOF'
    reason: the driver keeps using a connection that the server has closed
    url: https://github.com/canonical/go-dqlite/issues/182
  - property: Recovery
    pattern: 'unexpected closed segment \d+-\d+: first index should have been'
    reason: a kill can leave two log segments that overlap, and the server then refuses to start
  - property: Panic
    pattern: ^libraft\.so\.2\.0\.0\+0x1d705 # the call of strlen in Debian 12's uvClientInit
    reason: a server that has lost its leader during a disk write sends the reply to an invalid address
    url: https://github.com/canonical/raft/issues/350
client:
  http:
    put:
      request: PUT http://{{.Host}}:8000/{{.Key}}
      body: "{{.Value}}"
      ok: ^200 done
    get:
      request: GET http://{{.Host}}:8000/{{.Key}}
      ok: ^200 ([^:\n]*)\n$
      no: no rows in result set
