command: exec "{{.Dir}}/server" {{.Host}}
sizes: [1]
client:
  http:
    get: GET http://{{.Host}}:8000/{{.Key}}
    put:
      request: PUT http://{{.Host}}:8000/{{.Key}}
      body: "{{.Value}}"
