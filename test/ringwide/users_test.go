//go:build blackbox

package ringwide

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const (
	fileUsers = "[{name: listed, password: listed-secret}]"
	password  = "the-ring's-secret"
)

func TestUsers(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 3, patient("--users", fileUsers, "--rebalance", "manual"))
	first, second, victim := ring.Nodes[0], ring.Nodes[1], ring.Nodes[2]
	admin := harness.Dial(t, first.Clients)
	want(t, admin, "+OK", "CONFIG", "SET", "requirepass", "old")
	want(t, admin, "+OK", "ACL", "SETUSER", "made", "on", ">made-secret", "+@all", "~*")
	want(t, admin, "+OK", "ACL", "SETUSER", "kept", "on", ">first", "+@all", "~*")
	login(t, victim, "made", "made-secret")
	login(t, victim, "listed", "listed-secret")

	t.Log("a tool may send one command to each node in turn")
	for _, n := range ring.Nodes {
		want(t, login(t, n, "old"), "+OK", "ACL", "SETUSER", "kept", ">kept-secret", "<first")
	}

	t.Log("users are removed while a node is down")
	connected := login(t, second, "made", "made-secret")
	kill(t, admin, victim)
	want(t, admin, ":2", "ACL", "DELUSER", "made", "listed")
	want(t, admin, "+OK", "CONFIG", "SET", "requirepass", password, "maxmemory", "3gb")
	if reply, err := connected.Receive(); !errors.Is(err, io.EOF) {
		t.Errorf("the connection of a removed user at another node: %q, %v", reply, err)
	}
	first.Signal(syscall.SIGSTOP) // so the node cannot find a majority at its first try
	second.Signal(syscall.SIGSTOP)
	started := make(chan error, 1)
	go func() { started <- victim.TryStart() }()
	for waiting, refused := true, 0; refused < 30; {
		for _, credentials := range [][]string{{"made", "made-secret"}, {"listed", "listed-secret"}, {"default", "old"}} {
			switch reply := tryLogin(victim, credentials); {
			case strings.HasPrefix(reply, "+"):
				t.Fatalf("%s has logged in at the node that was down", credentials[0])
			case strings.HasPrefix(reply, "-WRONGPASS"):
				refused++
			case strings.HasPrefix(reply, "-LOADING") && waiting:
				first.Signal(syscall.SIGCONT)
				second.Signal(syscall.SIGCONT)
				waiting = false
			}
		}
		if !victim.Running() && len(started) > 0 {
			break
		}
	}
	if err := <-started; err != nil {
		t.Fatal(err)
	}
	checkAccess(t, victim)
	if victim.Logged("the ring overrides a user of this node") == 0 || victim.Logged("the ring overrides a setting of this node") == 0 {
		t.Error("the node has not logged that the ring overrides its flags")
	}

	t.Log("all nodes restart")
	for _, n := range ring.Nodes {
		n.Kill()
	}
	harness.StartAll(ring.Nodes...)
	for _, n := range ring.Nodes {
		checkAccess(t, n)
	}

	t.Log("a node joins whose file still has a removed user")
	checkAccess(t, join(t, ring, patient("--users", fileUsers, "--requirepass", password), "--password", password))

	t.Log("without a majority users can only be deleted")
	admin = harness.Dial(t, first.Clients)
	want(t, admin, "+OK", "AUTH", password)
	want(t, admin, "+OK", "ACL", "SETUSER", "made", "on", ">made-secret")
	kill(t, admin, second, victim)
	want(t, admin, "-TIMEOUT", "ACL", "DELUSER", "made")
	want(t, admin, "-UNAVAILABLE", "ACL", "SETUSER", "kept", "off")
	want(t, admin, "-UNAVAILABLE", "CONFIG", "SET", "maxclients", "5", "maxmemory", "1gb")
	want(t, admin, "default", "CONFIG", "SOURCE", "maxclients")
	checkAccess(t, first)
	if testing.Short() {
		testenv.SkipPart(t, "further restarts", "runs only without -short")
		return
	}

	t.Log("a node that restarts without a majority waits, and then uses its stored users")
	first.Kill()
	first.Start()
	want(t, checkLogins(t, first), "-UNAVAILABLE", "CONFIG", "GET", "maxmemory")
	if first.Logged("no majority of the nodes is reachable") == 0 {
		t.Error("the node has not logged that its users may be out of date")
	}
}

// kill kills nodes, and waits until another node has noticed. A command before that would wait for operation-timeout.
func kill(t *testing.T, observer *harness.Conn, nodes ...*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		n.Kill()
	}
	await(t, "the nodes count as down", func() bool { return strings.Count(observer.Do("CLUSTER", "NODES"), "fail") >= len(nodes) })
}

// tryLogin returns the reply to AUTH; empty if the node does not answer.
func tryLogin(n *harness.Node, credentials []string) string {
	c, err := harness.Connect(n.Forward)
	if err != nil {
		return ""
	}
	defer func() { _ = c.Close() }()
	if c.Send(harness.AppendCommand(nil, append([]string{"AUTH"}, credentials...)...)) != nil {
		return ""
	}
	reply, _ := c.Receive()
	return string(reply)
}

// checkAccess expects the users and settings that the tests leave behind.
func checkAccess(t *testing.T, n *harness.Node) {
	t.Helper()
	want(t, checkLogins(t, n), "3221225472", "CONFIG", "GET", "maxmemory")
}

// checkLogins returns a connection of the default user.
func checkLogins(t *testing.T, n *harness.Node) *harness.Conn {
	t.Helper()
	c := harness.Dial(t, n.Forward)
	want(t, c, "-NOAUTH", "PING")
	want(t, c, "-WRONGPASS", "AUTH", "made", "made-secret")
	want(t, c, "-WRONGPASS", "AUTH", "listed", "listed-secret")
	want(t, c, "-WRONGPASS", "AUTH", "old")
	want(t, c, "+OK", "AUTH", "kept", "kept-secret")
	want(t, c, "+OK", "AUTH", password)
	return c
}

func TestChangedFileReplacesCommand(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "rondo.yml")
	write := func(content string) {
		err := os.WriteFile(file, []byte(content), 0o600)
		if err != nil {
			t.Fatal(err)
		}
	}
	write("")
	ring := harness.StartRing(t, 3, patient("--config", file))
	want(t, harness.Dial(t, ring.Nodes[0].Forward), "+OK", "CONFIG", "SET", "requirepass", "commanded")
	write("requirepass: edited")
	ring.Nodes[1].Stop()
	ring.Nodes[1].Start()
	want(t, login(t, ring.Nodes[1], "edited"), "-WRONGPASS", "AUTH", "commanded")
	await(t, "another node has the password", func() bool { return tryLogin(ring.Nodes[0], []string{"edited"}) == "+OK\r\n" })

	t.Log("the same edit at the next node does not undo a later command")
	want(t, login(t, ring.Nodes[0], "edited"), "+OK", "CONFIG", "SET", "requirepass", "latest")
	ring.Nodes[2].Stop()
	ring.Nodes[2].Start()
	want(t, login(t, ring.Nodes[2], "latest"), "-WRONGPASS", "AUTH", "edited")
}

func TestMonitorsGetNoSecrets(t *testing.T) {
	t.Parallel()
	secret := strings.Repeat("5e", 32)
	c := harness.Dial(t, harness.StartRondo(t, patient("--gossip-key", secret, "--slowlog-log-slower-than", "0")).Forward)
	for _, row := range conf.Settings() {
		if row.Secret {
			want(t, c, "-ERR", "CONFIG", "SET", row.Name, secret, "masterauth", secret)
		}
	}
	c.Do("AT", "ONE", "CONFIG", "SET", "masterauth", secret)
	c.Do("AT", "ONE", "AUTH", "nobody", secret)
	for _, reply := range []string{c.Do("SLOWLOG", "GET", "-1"), c.Do("CONFIG", "GET", "*")} {
		if strings.Contains(reply, secret) || !strings.Contains(reply, "gossip-key") {
			t.Errorf("got %q", reply)
		}
	}
	want(t, c, secret, "CONFIG", "GET", "gossip-key")
	for _, section := range []string{"stats", "all"} {
		if n := strings.Count(c.Do("INFO", section), "acl_access_denied_auth:"); n != 1 {
			t.Errorf("INFO %s has the count of failed logins %d times", section, n)
		}
	}
}

func TestStandaloneNode(t *testing.T) {
	t.Parallel()
	o := patient("--users", fileUsers, "--requirepass", "old")
	n := harness.StartRondo(t, o)
	admin := login(t, n, "old")
	want(t, admin, "+OK", "ACL", "SETUSER", "kept", "on", ">kept-secret", "+@all", "~*")
	want(t, admin, ":1", "ACL", "DELUSER", "listed")
	want(t, admin, "+OK", "CONFIG", "SET", "requirepass", password, "maxmemory", "3gb")
	want(t, admin, password, "CONFIG", "GET", "requirepass")
	n.Kill()
	n.Start()
	checkAccess(t, n)
	want(t, login(t, n, password), "$65\r\n#", "CONFIG", "GET", "requirepass")
	err := filepath.WalkDir(n.Dir, func(path string, _ fs.DirEntry, err error) error {
		if content, _ := os.ReadFile(path); bytes.Contains(content, []byte("secret")) {
			t.Errorf("%s holds a password", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}

	t.Log("a backup is restored")
	if _, err := n.Run("admin", "backup", "one", "--password", password); err != nil {
		t.Fatal(err)
	}
	n.Stop()
	o.Dir = filepath.Join(t.TempDir(), "restored")
	if out, err := exec.Command(os.Getenv("RONDO_BIN"), "restore", filepath.Join(n.Dir, "backups", "one"), "--dir", o.Dir).CombinedOutput(); err != nil {
		t.Fatalf("rondo restore: %v\n%s", err, out)
	}
	n = harness.StartRondo(t, o)
	checkAccess(t, n)

	t.Log("an operator who has locked everyone out gets back in")
	want(t, login(t, n, password), "+OK", "ACL", "SETUSER", "default", "off", "resetpass", "-@all")
	n.Stop()
	rescue := harness.StartRondo(t, harness.Options{Dir: o.Dir, Flags: append([]string{"--recover-access"}, o.Flags...)})
	admin = login(t, rescue, "old")
	want(t, admin, "+OK", "CONFIG", "UNSET", "user:default", "user:listed")
	want(t, admin, "+OK", "CONFIG", "SET", "requirepass", "new")
	rescue.Stop()
	n = harness.StartRondo(t, o)
	want(t, login(t, n, "new"), "+PONG", "PING")
	login(t, n, "listed", "listed-secret")
}

func TestMetricsNameUsersOnlyAfterALogin(t *testing.T) {
	t.Parallel()
	n := harness.StartRondo(t, patient("--requirepass", password, "--users", "[{name: scraper, password: s, rules: ''}]"))
	want(t, login(t, n, password), "+OK", "SET", "k", "v")
	namesUsers := func(credentials string) bool {
		res, err := http.Get("http://" + credentials + n.Admin + "/metrics")
		harness.Must(t, err)
		page, err := io.ReadAll(res.Body)
		harness.Must(t, errors.Join(err, res.Body.Close()))
		if !bytes.Contains(page, []byte("rondo_commands_total")) {
			t.Fatalf("%s gets %s: %s", credentials, res.Status, page)
		}
		return bytes.Contains(page, []byte(`user="default"`))
	}
	await(t, "a login shows the users", func() bool { return namesUsers("scraper:s@") })
	if namesUsers("") || namesUsers("scraper:wrong@") {
		t.Error("the metrics name a user without a login")
	}
}
