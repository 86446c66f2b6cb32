# Runs the long tests with the newest version of Go, which is a release candidate if there is one. raftcheck edits
# Go's runtime, so this shows a misfit before users have that version.
name: weekly
on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:
permissions:
  contents: read
defaults:
  run:
    shell: bash
jobs:
  full:
    runs-on: ubuntu-latest
    # The tests expect the versions of programs that Debian 12 has.
    container:
      image: golang:1.26-bookworm
      options: --privileged --shm-size 4g
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        part: [lint, versions, packages, programs, lab, corpus, mutants, libraries, fixes, rates, mutation, variants-1,
          variants-2, variants-3, manual, tutorials, kubernetes, adapters, databases, etcd, etcd-messages, etcd-models,
          etcd-bugs, old-etcd, nats, hashicorp, languages, ovsdb, zookeeper, ra, dqlite, galera, race, race-internal,
          cpython, seeds, soak]
    steps:
      - uses: actions/checkout@v7
      - name: Find the newest Go
        id: go
        run: |
          git config --global --add safe.directory "$PWD"
          newest=$(go list -m -versions go | awk '{print $NF}')
          echo "version=${newest/rc/.0-rc.}" >> "$GITHUB_OUTPUT"
      - uses: actions/setup-go@v7
        with:
          go-version: ${{ steps.go.outputs.version }}
      - uses: mamba-org/setup-micromamba@v2
        if: matrix.part == 'kubernetes'
      - run: .ci/full ${{ matrix.part }}
