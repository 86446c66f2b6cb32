# Ra is the Raft of RabbitMQ's quorum queues, in Erlang. kv.escript is a small store on it.
#   apt-get install rabbitmq-server
name: Ra
sizes: [3]
restart-on-exit: true
env:
  ERL_CRASH_DUMP_SECONDS: 0
  # Without the first three flags, an idle scheduler spins before it sleeps, which only costs time.
  ERL_FLAGS: >-
    +sbwt none +sbwtdcpu none +sbwtdio none -name kv@{{.Host}} -setcookie test
    -start_epmd false -erl_epmd_port 9100 -kernel net_ticktime 4
command: exec escript "{{.Dir}}/kv.escript" {{.List "kv@%s"}}
client:
  http:
    get: GET http://{{.Host}}:8000/{{.Key}}
    put:
      request: PUT http://{{.Host}}:8000/{{.Key}}
      body: "{{.Value}}"
