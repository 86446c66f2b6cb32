# This is the test of server_test.go without Go. First build the server:
#   go build -C examples/server
name: server
command: exec "{{.Dir}}/server" -peers {{.List "%s:7000"}} -me {{.Number}} -http {{.Host}}:8000 -max-log 4000
election: 2s
any-clocks: true
detects-corruption: true
max-value-size: 65536
client:
  http:
    get: GET http://{{.Host}}:8000/keys/{{.Key}}
    get-local: GET http://{{.Host}}:8000/local/{{.Key}}
    delete: DELETE http://{{.Host}}:8000/keys/{{.Key}}
    put:
      request: PUT http://{{.Host}}:8000/keys/{{.Key}}
      body: "{{.Value}}"
    is-leader:
      request: GET http://{{.Host}}:8000/leader
      no: "false"
