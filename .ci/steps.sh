# shellcheck shell=bash
# Counts the results of .ci/test and .ci/run.

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
trap 'exit 130' INT # otherwise Ctrl-C would only fail the current step
# Each step appends lines "<passed> <failed> <skipped> <name>". make test inherits the file from .ci/run.
export TEST_COUNTS=${TEST_COUNTS:-$scratch/counts}
touch "$TEST_COUNTS"

heading() { printf '\n== %s (at %s)\n' "$1" "$(minutes $SECONDS)"; }
failures() { awk '{ n += $2 } END { print n + 0 }' "$TEST_COUNTS"; }

# step <name> <command...> runs a command. A command that fails without counting a failed test counts as one failure.
step() {
	local before
	before=$(failures)
	heading "$1"
	STEP=$1 "${@:2}" || [ "$(failures)" != "$before" ] || echo "0 1 0 $1" >>"$TEST_COUNTS"
}

# summary names the failed steps, prints "N passed, N failed, N skipped", and fails if a step has failed.
summary() {
	heading "done"
	awk '{ passed += $1; failed += $2; skipped += $3 }
		$2 > 0 { sub(/^[0-9 ]+/, ""); print "FAILED: " $0 }
		END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped; exit (failed > 0 || passed == 0) }' "$TEST_COUNTS"
}
