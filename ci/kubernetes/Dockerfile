# The image for job.yaml: Go, your module, and everything that its tests need. Build it in the root of your module.
FROM golang:1.26
WORKDIR /src
COPY . .
# This downloads the modules and compiles the tests, so the pods need no network and start at once.
RUN go tool raftcheck exact -- go test -run='^$' ./...
