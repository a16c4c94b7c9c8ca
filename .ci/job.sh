# shellcheck shell=bash
# Runs one job of .ci/release-check or .ci/search.

export REQUIRE_TOOLS=${REQUIRE_TOOLS:-1}

# contain <seconds> <log> <command line> runs a command in a session of its own. It returns 124 if the time has run out.
# Afterwards, also after Ctrl-C, none of the command's processes, mounts and temporary files is left.
# Call it in the background. A subshell of its own would not get the signal of stop.
contain() {
	# The name is the same in each run, because Go's cache of test results depends on it.
	tmp=${TMPDIR:-/tmp}/job$(cksum <<<"$PWD $2" | cut -d ' ' -f 1)
	rm -rf "$tmp" && mkdir -m 1777 "$tmp" || exit 1
	end=$((SECONDS + $1)) log=$2
	TMPDIR=$tmp setsid timeout --foreground --signal KILL "$1" bash -ec "$3" </dev/null >"$2" 2>&1 &
	session=$!
	trap 'sweep "$session" "$tmp" 2>>"$log"' EXIT
	trap 'exit 130' INT TERM HUP
	if wait $session 2>/dev/null; then exit 0; fi
	exit $((SECONDS >= end ? 124 : 1))
}

# sweep <session> <directory> ends the processes of the session, and removes the directory.
sweep() {
	local pids mount
	for _ in {1..50}; do
		pids=$(ps -o pid=,stat= -s "$1" | awk '$2 !~ /^Z/ { print $1 }') || true
		# shellcheck disable=SC2086 # one word for each process
		kill -KILL $pids 2>/dev/null || true
		# A process that waits for a frozen file system cannot end.
		for mount in $(findmnt -rno TARGET | grep "^$2/" | sort -r); do
			fsfreeze --unfreeze "$mount" 2>/dev/null || true
			umount --lazy "$mount" || true
		done
		if [ -z "$pids" ]; then break; fi
		sleep 0.2
	done
	rm -rf "$2"
}

# stop ends the jobs that run in the background, and exits.
stop() {
	# shellcheck disable=SC2046 # one word for each process
	kill $(jobs -p) 2>/dev/null || true
	wait
	exit 130
}
trap stop INT TERM HUP

searches=bin/search

# unexplained prints the failures in the search's log that have no explanation.
unexplained() {
	if [ ! -f "$searches/log" ]; then return; fi
	awk 'NR == FNR { if ($2 == "explained") known[$3]; next } $2 == "FAILED" && !($3 in known)' "$searches/log" "$searches/log"
}
