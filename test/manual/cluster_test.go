//go:build blackbox

package manual

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// setup returns the commands of a section of docs/install.md, and its console block as commands and their output.
func setup(t *testing.T, heading string) (commands, tries, output string) {
	t.Helper()
	m := regexp.MustCompile("(?ms)^### " + heading + "\n.*?^```sh\n(.*?)^```\n.*?^```console\n(.*?)^```").FindStringSubmatch(read(t, docs+"install.md"))
	if m == nil {
		t.Fatalf("install.md has no section %q with commands and a console block", heading)
	}
	if n := strings.Count(m[1], "\n"); n > 5 {
		t.Errorf("%s takes %d commands, and five must do", heading, n)
	}
	for line := range strings.Lines(m[2]) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			tries += command
		} else {
			output += line
		}
	}
	return m[1], tries, output
}

// shell runs a script in an empty directory, and fails the test unless all its commands succeed and it prints want to the file "seen".
// The addresses of the manual become loopback addresses that no other test uses. The shell's jobs end with it.
func shell(t *testing.T, script, want string) {
	t.Helper()
	harness.Tool(t, "redis-cli")
	network := fmt.Sprintf("127.%d.%d.", 1+rand.N(254), rand.N(256))
	ln, err := net.Listen("tcp", network+"1:0")
	if err != nil {
		harness.Missing(t, "more than one loopback address: "+err.Error())
	}
	_ = ln.Close() // nothing was accepted
	shellUnder(t, []string{"env"}, strings.NewReplacer("10.0.0.", network, "127.0.0.", network).Replace(script), want)
}

// shellUnder is shell with unchanged addresses. The command in wrapper starts the shell.
func shellUnder(t *testing.T, wrapper []string, script, want string) {
	t.Helper()
	dir, bin := t.TempDir(), t.TempDir()
	rondo, err := filepath.Abs(os.Getenv("RONDO_BIN"))
	if err == nil {
		err = os.Symlink(rondo, filepath.Join(bin, "rondo"))
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, wrapper[0], wrapper[1:]...)
	cmd.Args = append(cmd.Args, harness.Tool(t, "bash"), "-ec", "trap 'set +e; kill -9 $(jobs -p); wait' EXIT\n"+script)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "top=" + dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	out, err := cmd.CombinedOutput()
	if seen, _ := os.ReadFile(filepath.Join(dir, "seen")); err != nil || string(seen) != want {
		logs, _ := filepath.Glob(filepath.Join(dir, "*", "*", "*", "log"))
		for _, log := range logs {
			t.Logf("%s:\n%s", log, read(t, log))
		}
		t.Fatalf("%v: printed\n%swant\n%s\n%s", err, seen, want, out)
	}
	t.Logf("%s", out)
}

// machines stands in for other machines with the package. Each is a directory, and its service is a job of the shell, which runs in
// another working directory than the files' one.
const machines = `
enter() { mkdir -p "$top/machines/$1/home" "$top/machines/$1/etc/"{rondo,default}; pushd "$top/machines/$1/home" >/dev/null; }
ssh() { [ "$1" != -t ] || shift; enter "$1"; eval "${*:2}"; local status=$?; popd >/dev/null; return $status; }
scp() { local to=${!#}; enter "${to%%:*}"; popd >/dev/null; cp "${@:1:$#-1}" "$top/machines/${to%%:*}/home/${to#*:}"; }
sudo() { "${@/#\/etc\/rondo/../etc/rondo}"; }
install() { [ "${*:1:4}" = "-o rondo -g rondo" ] && command install "${@:5}"; }
variables() { cat ../etc/default/rondo 2>/dev/null || true; }
systemctl() {
	case $* in
	"restart rondo" | "stop rondo") if kill $(<pid) 2>/dev/null; then wait $(<pid); fi ;;
	*) [ "$*" = "enable --now rondo" ] || [ "$*" = "start rondo" ] ;;
	esac
	[ "$1" != stop ] || return 0
	env $(variables) $(command -v ./installed || echo rondo) server --config ../etc/rondo/rondo.yml >>log 2>&1 & echo $! >pid
}
`

func TestClusterOnOneMachine(t *testing.T) {
	t.Parallel()
	commands, tries, output := setup(t, "On one machine")
	bench, err := harness.BuildBench(t.TempDir())
	harness.Must(t, err)
	shell(t, commands+"{\n"+tries+`
		ls -d rondo-cluster/nodes/*/data | wc -l
		redis-cli -h 127.0.0.1 -p 7001 ping 2>&1 | grep -o 'TLS connections only'
		redis-cli --tls --cacert rondo-cluster/ca.crt --user app -h 127.0.0.1 -p 7001 acl setuser x | grep -o NOPERM
		'`+bench+`' --addr 127.0.0.1:8001 --cacert rondo-cluster/ca.crt --user app --password $REDISCLI_AUTH --clients 1 --requests 10 >&2
	} >seen`, output+"3\nTLS connections only\nNOPERM\n")
}

// The commands that rondo cert prints set up a cluster, add a node and renew the certificates. A wiped node keeps its certificate.
func TestLifeOfASecureCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("it waits for an admission")
	}
	t.Parallel()
	shell(t, `
		paste() { "$@" >printed; eval "$(sed -n 's/^  //p' printed)"; }
		admin() { rondo admin "$@" --config rondo-cluster/nodes/10.0.0.1/rondo.yml; }
		expiry() { curl -sS --cacert rondo-cluster/ca.crt https://10.0.0.4:18379/metrics | grep 'expiry.*"peer"'; }
		paste rondo cert create --user app 10.0.0.1 10.0.0.2 10.0.0.3
		third=$!

		paste rondo cert add 10.0.0.4
		until admin ring status | grep 'All 4 nodes are up'; do sleep 0.5; done
		admin ring wait --healthy

		before=$(expiry)
		paste rondo cert renew --days 100
		until after=$(expiry) && [ "$after" != "$before" ]; do sleep 0.5; done

		kill -9 $third; wait $third || true
		n=rondo-cluster/nodes/10.0.0.3
		rm -r $n/data
		rondo server --config $n/rondo.yml --replace 10.0.0.3:6379 >>$n/log 2>&1 &
		admin ring wait --healthy
		REDISCLI_AUTH=$(cat rondo-cluster/passwords/app) redis-cli --tls --cacert rondo-cluster/ca.crt --user app -h 10.0.0.3 -p 7379 at all get hello >seen

		rondo server --config rondo-cluster/nodes/10.0.0.1/rondo.yml --dir fifth --listen 10.0.0.5:6379 --peer-advertise 10.0.0.5 2>&1 |
			grep -c 'not valid for the host 10.0.0.5 ' >>seen
	`, "world\n1\n")
}

// Nodes with certificates from openssl form a cluster: one with a node id, and two with a shared name and other kinds of keys. One
// of these two then moves to another address.
func TestClusterWithAnotherIssuer(t *testing.T) {
	if testing.Short() {
		t.Skip("the tests of package node read such certificates too")
	}
	t.Parallel()
	harness.Tool(t, "openssl")
	shell(t, `
		sign() { # NAME ISSUER KEY EXTENSION...
			openssl req -newkey $3 -nodes -subj /CN=rondo$RANDOM -keyout $1.key -out csr
			openssl x509 -req -in csr -CA $2.crt -CAkey $2.key -set_serial $RANDOM -extfile <(printf '%s\n' "${@:4}") -out $1.crt
			cat $2.crt >>$1.crt
		}
		start() { rondo server --dir a/b/$1/data --peer-tls a/b/$1 --listen 10.0.0.$2:6379 >>a/b/$1/log 2>&1 & }
		export RONDO_FOUNDERS=10.0.0.1:17379,10.0.0.2:17379,10.0.0.3:17379 RONDO_ADDR=10.0.0.1:18379
		openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=root -keyout root.key -out ca.crt; cp ca.crt root.crt
		sign between root ed25519 basicConstraints=critical,CA:true
		for n in 1 2 3; do mkdir -p a/b/$n; cp ca.crt a/b/$n; done
		sign a/b/1/node root ed25519 subjectAltName=URI:rondo://node/$(rondo admin node id --dir a/b/1/data --listen 10.0.0.1:6379)
		sign a/b/2/tls between rsa:2048 subjectAltName=DNS:node.example extendedKeyUsage=serverAuth
		sign a/b/3/tls between ed25519 subjectAltName=DNS:node.example extendedKeyUsage=serverAuth,clientAuth
		export RONDO_PEER_TLS_NAME=node.example
		for n in 1 2 3; do start $n $n; done
		rondo admin ring wait --healthy
		kill $!; wait $!; start 3 4
		rondo admin ring wait --healthy
		redis-cli -h 10.0.0.4 -p 7379 at all set a b >seen
	`, "OK\n")
}
