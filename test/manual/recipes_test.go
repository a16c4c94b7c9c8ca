//go:build blackbox

package manual

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// recipe returns the commands of a section of docs/operations.md.
func recipe(t *testing.T, heading string) string {
	t.Helper()
	m := regexp.MustCompile("(?ms)^## " + heading + "\n.*?^```sh\n(.*?)^```").FindStringSubmatch(read(t, docs+"operations.md"))
	if m == nil {
		t.Fatalf("operations.md has no section %q with commands", heading)
	}
	return m[1]
}

// standalone starts a node with keys. Its peer port would be open to other machines, so the node has neither gossip nor a ring, as in production.
const standalone = `
export REDISCLI_AUTH=old
ssh 10.0.0.1 'printf "%s\n" "dir: ../data" "listen: 10.0.0.1:6379" "peer: 0.0.0.0:0" "requirepass: old" "partition.slots: 512" "databases: {one-slot: 3}" >../etc/rondo/rondo.yml'
ssh 10.0.0.1 systemctl enable --now rondo
rondo admin ring wait --healthy --addr 10.0.0.1:18379
grep 'cannot be joined' machines/10.0.0.1/home/log
each() { seq 200 | sed "s/.*/$2/" | redis-cli -h $1 -p 7379; }
check() {
	diff <(each $1 'AT THREE GET key&') <(seq 200)
	epoch=$(rondo admin ring status --addr $1 | sed -n 's/^cluster .* epoch \([0-9]*\),.*/\1/p')
	: ${grown:=$epoch}
	echo "$(rondo admin ring wait --healthy --addr $1 | grep -o 'All . nodes' | tail -1), $(((epoch - grown) / 3)) changes" >>seen
}
lose() { pid=$(<machines/$1/home/pid); kill -9 $pid; wait $pid || true; rm -r machines/$1; }
`

// Each change of the ring takes three epochs, so the epochs show that a replacement never joined as a further member.
func TestGrowAndReplace(t *testing.T) {
	t.Parallel()
	_, section, _ := strings.Cut(read(t, docs+"incidents.md"), "old=10.0.0.3 new=10.0.0.3\n")
	replace, _, _ := strings.Cut(section, "```")
	// Without a network of its own, a command must name its node.
	replace = strings.Replace(replace, "--timeout 0", "--timeout 0 --config /etc/rondo/rondo.yml", 1)
	script := machines + standalone + "each 10.0.0.1 'SET key& &' >/dev/null\n" + recipe(t, "Grow a standalone node") + `
		check 10.0.0.3
		lose 10.0.0.3
		old=10.0.0.3 new=10.0.0.4
	` + replace + "check 10.0.0.4\n"
	want := "All 3 nodes, 0 changes\nAll 3 nodes, 1 changes\n"
	testenv.FullOnly(t, "mistaken replacements", func() {
		script += `
			lose 10.0.0.1
			wrong() { exec rondo server --config rondo-cluster/nodes/10.0.0.1/rondo.yml --dir wrong --replace $1 2>&1; }
			wrong 10.0.0.2:6379 | grep 'setting replace: the member .* is running'
			wrong typo &
			until rondo admin ring status --addr 10.0.0.2 | grep 'waits to replace typo, but no member'; do sleep 0.2; done
			sleep 12 # longer than an automatic admission takes
			kill $!; wait $!
			old=10.0.0.1 new=10.0.0.1
		` + replace + "check 10.0.0.1\n"
		want += "All 3 nodes, 2 changes\n"
	})
	shell(t, script, want)
}

func TestGrowANodeWithoutKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for an admission")
	}
	t.Parallel()
	shell(t, machines+standalone+recipe(t, "Grow a standalone node")+"each 10.0.0.2 'SET key& &' >/dev/null; check 10.0.0.3", "All 3 nodes, 0 changes\n")
}

// HAProxy runs the shipped file. The test only adds a page with the state of its checks.
func TestHAProxy(t *testing.T) {
	t.Parallel()
	harness.Tool(t, "curl")
	haproxy := "/usr/sbin/haproxy" // not in the PATH of an ordinary user
	if _, err := os.Stat(haproxy); err != nil {
		haproxy = harness.Tool(t, "haproxy")
	}
	shell(t, "cat >haproxy.cfg <<'END'\n"+read(t, docs+"../deploy/haproxy/haproxy.cfg")+`
listen states
    mode http
    bind 10.0.0.1:6381
    stats uri /
END
		`+haproxy+` -db -f haproxy.cfg &
		start() {
			mkdir -p a/b/$1
			rondo server --dir a/b/$1/data --listen 10.0.0.$1:6379 --partition.slots 512 --founders 10.0.0.1:17379,10.0.0.2:17379,10.0.0.3:17379 "${@:2}" >>a/b/$1/log 2>&1 &
			pid[$1]=$!
		}
		eventually() { until [ "$("${@:2}" 2>&1)" = "$1" ]; do sleep 0.2; done; echo "passed: $*"; }
		states() { curl -s 'http://10.0.0.1:6381/;csv' | grep ^rondo,db | cut -d, -f18 | xargs; }
		code() { curl -s -o /dev/null -w '%{http_code}' "http://10.0.0.$1:18379/$2"; }
		cli() { redis-cli -h 127.0.0.1 -p 6380 "$@"; }

		start 1
		eventually 503 code 1 quorumz
		start 2; start 3
		eventually 'UP UP UP' states
		eventually OK cli set hello world

		kill -9 ${pid[3]}
		eventually 'UP UP DOWN' states
		eventually world cli get hello

		# The first node loses its quorum. Its subscriber and that of the hanging node are both disconnected.
		cli subscribe news >one & first=$!
		cli subscribe news >two & second=$!
		until [ -s one ] && [ -s two ]; do sleep 0.2; done
		kill -STOP ${pid[2]}
		eventually 'DOWN DOWN DOWN' states
		wait $first $second || true
		eventually 503 code 1 quorumz
		echo $(code 1 readyz) $(code 1 'quorumz?level=one') $(code 1 'quorumz?level=some') >seen

		kill -CONT ${pid[2]}
		eventually 'UP UP DOWN' states

		# The reserve exceeds the free space, so both nodes are full. The setting ends at 1 TiB.
		reserve=$(($(stat -f -c '%a * %S' .) * 2))
		[ $reserve -lt $((1 << 40)) ] || exit 0
		for n in 1 2; do
			eventually OK redis-cli -h 10.0.0.$n config set disk.reserve $reserve
			eventually 503 code $n readyz
			eventually 200 code $n quorumz
		done
		eventually world cli get hello
		until rondo admin ring status --addr 10.0.0.1 | grep -A1 '^NO QUORUM' | grep 'Writes at QUORUM fail for 32 of 32'; do sleep 0.2; done
	`, "200 200 400\n")
}
