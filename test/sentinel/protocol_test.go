//go:build blackbox

package sentinel

import (
	"crypto/tls"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testcert"
)

// startRedisSentinel starts a real Sentinel that watches a master.
func startRedisSentinel(t *testing.T, master string) string {
	port := harness.ReservePort(t)
	file := filepath.Join(t.TempDir(), "sentinel.conf")
	text := fmt.Appendf(nil, "bind 127.0.0.1\nport %d\nsentinel monitor mymaster %s 1\n", port, strings.Replace(master, ":", " ", 1))
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := proc.Start(exec.Command(harness.Tool(t, "redis-server"), file, "--sentinel"), proc.Options{Log: file + ".log"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	addr := fmt.Sprint("127.0.0.1:", port)
	await(t, "the real Sentinel", func() bool {
		reply := ask(addr, "SENTINEL MASTERS")
		return strings.Contains(reply, "runid\r\n$40") && strings.Contains(reply, "flags\r\n$6")
	})
	return addr
}

func TestRepliesAreThoseOfRedis(t *testing.T) {
	t.Parallel()
	addr := sentinelOf(t, harness.StartRondo(t, withSentinel("--sentinel-replica", "off")))
	ours, theirs := harness.Dial(t, addr), harness.Dial(t, startRedisSentinel(t, masterAt(addr)))
	varying := regexp.MustCompile(`(\n(?:id|runid|version|link-\S+|last-\S+|down-after\S+|info-refresh|role-reported-time))\r\n(\$\d+\r\n)?\S+`)
	commands := strings.Split(askAddress+`; sentinel get-master-addr-by-name x; SENTINEL MASTERS; SENTINEL MASTER mymaster; SENTINEL MASTER MYMASTER;
		SENTINEL REPLICAS mymaster; SENTINEL SLAVES mymaster; SENTINEL SLAVES x; SENTINEL SENTINELS mymaster; SENTINEL SENTINELS x;
		SENTINEL CKQUORUM mymaster; SENTINEL CKQUORUM x; SENTINEL RESET x*; SENTINEL; SENTINEL x; SENTINEL MASTER; SENTINEL MASTERS x; sentinel|masters x;
		ROLE; ROLE x; INFO sentinel; INFO x; PING; PING a; PING a b; GET k; SELECT 0; AUTH x; AUTH default x; AUTH u x; AUTH a b c;
		HELLO; HELLO 4; HELLO x; HELLO 2 AUTH u; HELLO 2 AUTH u x; CLIENT GETNAME; CLIENT SETNAME é; CLIENT SETNAME n; CLIENT GETNAME;
		CLIENT KILL; CLIENT KILL 127.0.0.1:1; CLIENT KILL ID 0; CLIENT KILL TYPE pubsub; CLIENT LIST TYPE pubsub; CLIENT LIST TYPE x; CLIENT INFO x;
		CLIENT TRACKING ON OPTIN; CLIENT x; UNSUBSCRIBE; SUBSCRIBE; SUBSCRIBE a; SUBSCRIBE a; PSUBSCRIBE *; PING; PING a; SENTINEL SLAVES mymaster;
		UNSUBSCRIBE b; UNSUBSCRIBE; UNSUBSCRIBE; PUNSUBSCRIBE; PING`, ";")
	for _, hello := range []string{"HELLO 2", "HELLO 3 AUTH default x SETNAME m"} {
		for _, command := range append([]string{hello}, commands...) {
			got, want := ours.Do(strings.Fields(command)...), theirs.Do(strings.Fields(command)...)
			if varying.ReplaceAllString(got, "$1") != varying.ReplaceAllString(want, "$1") {
				t.Errorf("%s, %s:\n got %q\nwant %q", hello, command, got, want)
			}
		}
	}
	expect(t, ours, "SENTINEL FAILOVER mymaster", "not supported")
	expect(t, ours, "SUBSCRIBE "+strings.Repeat("x", 257), "at most 256 bytes")
}

func TestPasswordsAndTLS(t *testing.T) {
	t.Parallel()
	cert, key, pool := testcert.SelfSigned(t)
	n := harness.StartRondo(t, withSentinel("--requirepass", "secret", "--users", `[{name: finder, password: find, rules: "-@all"}]`,
		"--tls.cert", cert, "--tls.key", key, "--advertise", "localhost", "--sentinel-name", "jobs"))
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "jobs", SentinelAddrs: []string{sentinelOf(t, n)}, SentinelUsername: "finder", SentinelPassword: "find",
		Password: "secret", TLSConfig: &tls.Config{RootCAs: pool},
	})
	defer client.Close()
	if err := client.Set(t.Context(), "k", "v", 0).Err(); err != nil {
		t.Fatal(err)
	}
	c := harness.Dial(t, sentinelOf(t, n))
	expect(t, c, "AUTH wrong", "-WRONGPASS")
	for _, command := range []string{"SENTINEL MASTERS", "INFO", "ROLE", "HELLO 3", "PSUBSCRIBE *"} {
		expect(t, c, command, "-NOAUTH")
	}
	expect(t, c, "AUTH finder find", "+OK")
	expect(t, c, "SENTINEL MASTERS", "localhost")
	for _, command := range []string{"SENTINEL RESET *", "CLIENT LIST", "CLIENT KILL TYPE normal"} {
		expect(t, c, command, "-NOPERM")
	}
	if err := client.Do(t.Context(), "ACL", "DELUSER", "finder").Err(); err != nil {
		t.Fatal(err)
	}
	_ = c.Send([]byte("SENTINEL MASTERS\r\n")) // it may be closed already
	expectClosed(t, c)
}

func TestAnonymousClientsGetOnlyAddresses(t *testing.T) {
	t.Parallel()
	addr := sentinelOf(t, harness.StartRondo(t, withSentinel("--requirepass", "secret", "--sentinel-anonymous")))
	c, data := harness.Dial(t, addr), harness.Dial(t, masterAt(addr))
	for _, command := range []string{"SENTINEL RESET *", "CLIENT LIST", "CLIENT KILL TYPE normal"} {
		expect(t, c, command, "-NOAUTH")
	}
	expect(t, data, "GET k", "-NOAUTH")
	expect(t, data, "AUTH secret", "+OK")
	expect(t, data, "CONFIG SET maxclients 1", "+OK")
	if got, err := harness.Dial(t, addr).Receive(); !strings.Contains(string(got), "max number of clients") {
		t.Fatalf("a second client of the Sentinel port: %q, %v", got, err)
	}
	_ = c.Close()
	await(t, "a free slot", func() bool { return masterAt(addr) != "" })
}
