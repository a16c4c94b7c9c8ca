# shellcheck shell=bash
# Shared by .ci/test and .ci/run, which source it in the root of the repository.

# Every run tests the same cases. Looking for new ones is the job of make soak.
export RAPID_SEED=${RAPID_SEED:-1}
# The mutants need -trimpath. If all builds use it, each package is compiled only once.
# A lazier garbage collector saves the compiler and the simulator a third of their time.
export GOFLAGS="${GOFLAGS:-} -trimpath" GOGC=${GOGC:-400}

# The system tests that belong to the quick suite. They are in internal/test/clients.
quick_system_tests='^(TestRingSteps|TestRingTools)$'

# gotestsum is installed once, so that later runs do not ask the network for it.
gotestsum=$PWD/bin/gotestsum@v1.13.0
if [ ! -x "$gotestsum/gotestsum" ]; then GOBIN=$gotestsum go install "gotest.tools/${gotestsum##*/}"; fi

scratch=$(mktemp -d)
trap 'rm -rf "$scratch"' EXIT
# Each step appends a line "<passed> <failed> <skipped> <name>". make test inherits the file from .ci/run.
export TEST_COUNTS=${TEST_COUNTS:-$scratch/counts}

# system_packages lists the packages of internal/test that have tests with the tag blackbox.
system_packages() {
	grep -rl --include='*_test.go' '^//go:build.*blackbox' ./internal/test | sed 's,/[^/]*$,,' | sort -u
}

# unit_packages lists all other packages.
unit_packages() {
	go list -e ./... | sed "s,^$(go list -m),.," | grep -vxFf <(system_packages)
}

heading() { printf '\n== %s (at %d:%02d)\n' "$1" $((SECONDS / 60)) $((SECONDS % 60)); }

# check <name> <command...> runs a step that is no Go test. It counts only if it fails.
check() {
	heading "$1"
	"${@:2}" || echo "0 1 0 $1" >>"$TEST_COUNTS"
}

# tests <name> <arguments of go test...> runs tests and counts them. A step in which no test passes has failed.
# TEST_TIMES may name a file for the time of each test, which gotestsum tool slowest reads.
tests() {
	local status=0 total=0 failed=0 skipped=0 passed
	heading "$1"
	: >"$scratch/step"
	"$gotestsum/gotestsum" --format pkgname-and-test-fails --format-icons text --format-hide-empty-pkg \
		--jsonfile-timing-events "$scratch/events" \
		--post-run-command "sh -c 'echo \$TESTS_TOTAL \$TESTS_FAILED \$TESTS_SKIPPED >\"$scratch/step\"'" \
		-- -vet=off -timeout 30m "${@:2}" || status=$?
	cat "$scratch/events" >>"${TEST_TIMES:-/dev/null}" || status=1
	read -r total failed skipped <"$scratch/step" || status=1
	passed=$((total > failed + skipped ? total - failed - skipped : 0))
	if ((failed == 0 && (status != 0 || passed == 0))); then failed=1; fi
	echo "$passed $failed ${skipped:-0} $1" >>"$TEST_COUNTS"
}

# system_tests is like tests, for the short forms of system tests. All packages test one binary, whose nodes tune their
# garbage collector as in production. The tests mostly wait, so two packages run at once.
system_tests() {
	check "build rondo" go build -o "$scratch/rondo" ./cmd/rondo
	RONDO_BIN=$scratch/rondo tests "$1" -exec 'env -u GOGC' -tags blackbox -short -count=1 -p 2 "${@:2}"
}

has_failed() { grep -qs '^[0-9]* [1-9]' "$TEST_COUNTS"; }

# summary names the failed steps, prints "N passed, N failed, N skipped", and fails if a step has failed.
summary() {
	heading "done"
	awk '{ passed += $1; failed += $2; skipped += $3 }
		$2 > 0 { sub(/^[0-9 ]+/, ""); print "FAILED: " $0 }
		END { printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped; exit (failed > 0 || passed == 0) }' "$TEST_COUNTS"
}
