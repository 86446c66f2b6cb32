# Publishes the command for a tag such as v0.1.0. CONTRIBUTING.md has the steps before it.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
jobs:
  release:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version-file: go.mod
      - name: Build
        run: |
          # Files in the checkout would add "+dirty" to the version, by which the command finds its source.
          for platform in linux/amd64 linux/arm64 darwin/amd64 darwin/arm64 windows/amd64; do
            export GOOS=${platform%/*} GOARCH=${platform#*/}
            CGO_ENABLED=0 go build -trimpath -o "$RUNNER_TEMP/dist/raftcheck-$GOOS-$GOARCH$(go env GOEXE)" ./cmd/raftcheck
          done
      - name: Publish
        env:
          GH_TOKEN: ${{ github.token }}
        run: gh release create "$GITHUB_REF_NAME" --title "$GITHUB_REF_NAME" --notes-file CHANGELOG.md "$RUNNER_TEMP"/dist/*
