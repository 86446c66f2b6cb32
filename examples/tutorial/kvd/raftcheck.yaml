name: kvd
command: exec "{{.Dir}}/kvd" {{.Number}} {{range .Servers}}{{.Host}} {{end}}
sizes: [3]
max-value-size: 1000
client:
  http:
    get: GET http://{{.Host}}:8000/{{.Key}}
    put:
      request: PUT http://{{.Host}}:8000/{{.Key}}/{{.Value}}
      refused: ^503
