//go:build blackbox

package manual

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// varying matches the figures of the failover demo that differ between runs.
const varying = `[0-9]+ (writes|ms)|process [0-9]+`

// reader does what the README leaves to its reader. "terminal TEXT COMMAND..." starts a command, and waits until it prints the text.
const reader = `
ip link set lo up
mkdir bin; ln -s "$(command -v rondo)" bin/rondo
export TMPDIR=$top
terminal() {
	local dir=terminals/$((++terminals))/${3##*/}
	mkdir -p $dir; : >$dir/log
	log=$dir/log keyboard=$dir/keyboard
	mkfifo $keyboard
	"${@:2}" <>$keyboard >$log 2>&1 &
	until grep -q "$1" $dir/log; do kill -0 $!; sleep 0.1; done
}
failover() {
	local shown=$(wc -l <$log)
	echo failover >$keyboard
	until grep -Eq '^(Deleted|failover:)' $log; do kill -0 $!; sleep 0.1; done
	tail -n +$((shown + 1)) $log | sed -E 's/` + varying + `/N/g'
}
interrupt() { kill -INT $!; wait $!; }
redis-cli() { command redis-cli --no-raw "$@"; }
terminal 'Ready to accept' redis-server --port 6000 --repl-diskless-sync-delay 0
redis-cli -p 6000 set imported yes
`

// readmeScript returns all commands of the README in their order, and the output that the README shows.
func readmeScript(t *testing.T) (script, output string) {
	t.Helper()
	readme := strings.NewReplacer("old:6379", "127.0.0.1:6000", "/tmp/", "$top/").Replace(read(t, docs+"../README.md"))
	slow := regexp.MustCompile(`rondo import`)
	for _, block := range regexp.MustCompile("(?ms)^```\\w*\n(.*?)^```$").FindAllStringSubmatch(readme, -1) {
		for line := range strings.Lines(block[1]) {
			switch begins := func(prefix string) bool { return strings.HasPrefix(line, prefix) }; {
			case begins("$ "):
				script += ">>seen " + line[2:]
			case strings.HasPrefix(block[1], "$ "):
				output += line
			case line == "failover\n":
				script += ">>seen " + line
			case strings.HasPrefix(block[1], "failover\n"):
				output += regexp.MustCompile(varying).ReplaceAllString(line, "N")
			case begins("make test"):
			case testing.Short() && slow.MatchString(line):
				command, _, _ := strings.Cut(strings.TrimSpace(line), " #")
				script += command + " --help >/dev/null\n"
			case begins("make run"):
				script += "terminal 'is ready' bin/rondo server\n"
			case begins("bin/rondo dev"):
				script += "terminal 'Type failover' " + line + "dev=$!\n"
			case begins("bin/rondo import"):
				script += "terminal 'changes applied' " + line + "interrupt\n"
			default:
				script += line
			}
		}
	}
	return script, output
}

// The README's ports are fixed, so its commands get a network of their own. The short form checks only the flags of slow commands.
func TestReadme(t *testing.T) {
	t.Parallel()
	harness.Tool(t, "redis-cli")
	harness.Tool(t, "redis-server")
	out, err := exec.CommandContext(t.Context(), "unshare", "--net", "ip", "link", "set", "lo", "up").CombinedOutput()
	if err != nil {
		harness.Missing(t, fmt.Sprintf("a network namespace: %v: %s", err, out))
	}
	script, output := readmeScript(t)
	keys := "(integer) 2\n"
	if testing.Short() {
		script, keys = "export RONDO_PARTITION_SLOTS=1024\n"+script, "(integer) 1\n"
	}
	shellUnder(t, []string{"unshare", "--net"}, reader+script+`
		redis-cli -p 8003 exists greeting imported >>seen
		bin/rondo status --addr 127.0.0.1:7001 | grep -o '^3 nodes' >>seen
		kill -INT $dev; wait $dev
	`, output+keys+"3 nodes\n")
}
