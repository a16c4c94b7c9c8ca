# shellcheck shell=bash
# The settings of all checks. Each script sources this file first.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/.."

# Tests check the product's invariants. With ASSERTIONS=off they test the program that is shipped, as a measurement must.
export ASSERTIONS=${ASSERTIONS:-on}
source .ci/flags.sh
GOFLAGS+=" -buildvcs=false"
# Every run tests the same cases, unless make search chooses other seeds.
export RAPID_SEED=${RAPID_SEED:-1}

# The tests find the programs that .ci/tools has installed in bin, unless a variable names other programs.
for pair in REDIS_72=redis72/bin/redis-server REDIS_74=redis74/bin/redis-server REDIS_8=redis8/bin/redis-server \
	VALKEY=valkey/bin/valkey-server KVROCKS=kvrocks/bin/kvrocks WEED=seaweedfs/bin/weed \
	HELM=helm/bin/helm KUBELET=kube/bin/kubelet COMPOSE=compose/bin/docker-compose \
	REDIS_PYTHON=redispy/bin/python; do
	variable=${pair%=*}
	if [ -z "${!variable:-}" ]; then
		program=bin/${pair#*=}
		if [ -x "$program" ]; then
			export "$variable=$PWD/$program"
		elif [[ $program != *-server && $program != */python ]] && program=$(command -v "${pair##*/}"); then
			export "$variable=$program"
		fi
	fi
done
if [ -e bin/java/pom.xml ]; then export JAVA_LIBRARIES=${JAVA_LIBRARIES:-$PWD/bin/java}; fi
export PATH=$PATH:/usr/sbin${HELM:+:${HELM%/*}}${KUBELET:+:${KUBELET%/*}}${COMPOSE:+:${COMPOSE%/*}}

# tested_binary [<tag>] prints the path of the build that the system tests run.
tested_binary() { echo "$PWD/bin/tested/assertions-$ASSERTIONS${1:+-$1}${RACE:+-race}/rondo"; }

# gotestsum is installed once, so that later runs do not ask the network for it.
gotestsum=$PWD/bin/gotestsum@v1.13.0
install_gotestsum() {
	if [ ! -x "$gotestsum/gotestsum" ]; then GOBIN=$gotestsum go install "gotest.tools/${gotestsum##*/}"; fi
}

# make test runs the unit tests of these packages, and .ci/unit runs those of all other packages. The slowest come first.
quick_packages=(./server/test/command ./engine ./test/sim ./cluster ./cluster/dynamo ./server/command)

# unit_tests <package...> runs the short forms of the packages' tests, or the full forms with FULL=1.
unit_tests() {
	local short=true
	if [ "${FULL:-}" = 1 ]; then short=false; fi
	# Many tests wait, so one more package runs than there are processors.
	.ci/gotest -short=$short -p $(($(getconf _NPROCESSORS_ONLN) + 1)) -parallel 4 "$@"
}

# rows <file> prints a table without its comments and empty lines.
rows() { grep -v -e '^#' -e '^$' "$1"; }

# system_packages lists the directories in test/ that have tests with the tag blackbox.
system_packages() {
	grep -l '^//go:build.*blackbox' test/*/*_test.go | cut -d / -f 2 | sort -u
}

# fuzz_targets [<directory>...] prints a line "<package> <name>" for each fuzz target.
fuzz_targets() { git grep --untracked -E '^func Fuzz' -- "$@" | sed -En 's,(.*)/[^/]*_test\.go:func (\w+).*,./\1 \2,p'; }

minutes() { printf '%d:%02d' $(($1 / 60)) $(($1 % 60)); }
