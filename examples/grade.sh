#!/bin/sh
# usage: grade.sh SUBMISSION RESULTS [FLAGS OF raftcheck lab]
#
# Grades a lab, writes RESULTS/results.json for Gradescope, and prints the score and the failures.
set -eu
submission=$1 results=$2
shift 2
mkdir -p "$results"
rm -f "$results/results.json"

# The seeds are chosen now, so a submission cannot be made to fit them. With 52 bits, it cannot try all of them,
# and programs that read JSON still get the exact number.
seed=$((0x$(od -An -N7 -tx1 /dev/urandom | tr -d ' ' | cut -c -13)))

# The exit code is not 0 for a submission with bugs. Only a missing score is an error of the grader. Slow code gets a
# second attempt with one seed, and both fit into 40 minutes.
attempt() {
	limit=$1 seeds=$2
	shift 2
	timeout "$limit" raftcheck lab -grade -seed "$seed" -seeds "$seeds" -o "$results" "$@" "$submission" \
		>"$results/output.txt" || [ $? != 124 ]
}
if ! attempt 25m 3 "$@" && ! attempt 12m 1 "$@"; then
	echo '{"score": 0, "output": "The tests ran out of time. Ask the staff to grade this by hand.", "tests": []}' \
		>"$results/results.json"
fi
jq -r '"score: \(.score)", .output, (.tests[] | "\(.name)\n\(.output)\n")' "$results/results.json"
