#!/bin/sh
# usage: grade.sh SUBMISSION RESULTS [FLAGS OF raftcheck lab]
#
# Grades a lab, writes RESULTS/results.json for Gradescope, and prints the score and the failures.
set -eu
submission=$1 results=$2
shift 2
mkdir -p "$results"
rm -f "$results/results.json"

# The seeds are chosen now, so a submission cannot be made to fit them.
seed=$(($(od -An -N4 -tu4 /dev/urandom)))

# The exit code is not 0 for a submission with bugs. Only a missing score is an error of the grader.
timeout 30m raftcheck lab -grade -seed "$seed" -seeds 3 -o "$results" "$@" "$submission" >"$results/output.txt" || true
jq -r '"score: \(.score)", .output, (.tests[] | "\(.name)\n\(.output)\n")' "$results/results.json"
