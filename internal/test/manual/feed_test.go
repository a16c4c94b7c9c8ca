//go:build blackbox

package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/testenv"
)

const (
	feedPage   = "feed.md"
	feedStream = "rondo:feed:0"
)

func fewPartitions() harness.Options {
	return harness.Options{Flags: []string{"--partition.slots", "512"}}
}

func TestFeedOnStandaloneNode(t *testing.T) {
	t.Parallel()
	checkFeed(t, harness.StartRondo(t, fewPartitions()))
}

func TestFeedOnCluster(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 3, fewPartitions())
	checkFeed(t, ring.Nodes...)

	c := dial(t, ring.Nodes[0].Forward)
	c.want("OK", "config set feed.db off")
	c.want("OK", "config set feed.db 15") // its streams are no obstacle
	ring.Nodes[2].Stop()
	c.await("ring_nodes_alive:2", "info ring")
	c.want("all nodes are reachable", "config set feed.db 14")
	c.want("OK", "config set feed.db off")
}

func TestLeaveWaitsForTheOutbox(t *testing.T) {
	if testing.Short() {
		t.Skip("it moves data")
	}
	ring := harness.StartRing(t, 4, fewPartitions())
	f, leaver := newFeedRig(t, ring.Nodes), ring.Nodes[3]
	f.data.want("OK", "config set feed.db 15")
	f.feed.want("OK", "set "+feedStream+" obstacle")
	for i := range 50 {
		f.data.want("OK", fmt.Sprintf("set key%d v", i))
	}
	ring.AdminAt(leaver, "node", "leave")
	awaitStatus(t, ring.Nodes[0], "behind on .*WRONGTYPE.*leaves once its outbox is empty")
	f.feed.want(":1", "del "+feedStream)
	ring.Until("the node exits", func() bool { return !leaver.Running() })
}

// feedRig has connections to database 0 and to the feed's database.
type feedRig struct {
	t          *testing.T
	nodes      []*harness.Node
	data, feed client
}

func newFeedRig(t *testing.T, nodes []*harness.Node) feedRig {
	f := feedRig{t, nodes, dial(t, nodes[0].Forward), dial(t, nodes[0].Forward)}
	f.feed.want("OK", "select 15")
	return f
}

// checkFeed runs the parts in turn. The first part turns the feed on.
func checkFeed(t *testing.T, nodes ...*harness.Node) {
	for _, part := range []struct {
		name string
		run  func(feedRig)
	}{
		{"start", feedRig.start}, {"sessions", feedRig.sessions}, {"copy", feedRig.copy}, {"missed entries", feedRig.missedEntries},
		{"permissions", feedRig.permissions}, {"flushes", feedRig.flushes}, {"keyspace rules", feedRig.keyspaceRules},
		{"tools", feedRig.tools}, {"maxmemory", feedRig.maxmemory}, {"full outbox", feedRig.fullOutbox}, {"settings", feedRig.settings},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.run(newFeedRig(t, nodes)) }) {
			t.FailNow()
		}
	}
}

func (f feedRig) start() {
	for _, key := range []string{"a", "b", "c", feedStream} {
		f.feed.want("OK", "at all set "+key+" v")
		f.data.want("database 15 has other keys", "config set feed.db 15")
		f.feed.want(":1", "at all del "+key)
	}
	varying, want := regexp.MustCompile(`\d{13}-\d+|\b[0-9a-f]{40}\b`), blocks(f.t, feedPage, "console")
	if got := replay(f.t, f.nodes[0], want); varying.ReplaceAllString(got, "") != varying.ReplaceAllString(want, "") {
		f.t.Errorf("the terminal shows:\n%s\nthe page shows:\n%s", got, want)
	}
}

// program starts the program under a heading of the page. It returns the process, and the file with its output.
func (f feedRig) program(heading string, addresses *strings.Replacer) (*os.Process, string) {
	_, section, _ := strings.Cut(read(f.t, docs+feedPage), "## "+heading+"\n")
	_, source, _ := strings.Cut(section, "```python\n")
	source, _, _ = strings.Cut(source, "```")
	for _, url := range regexp.MustCompile(`redis://[^"]*`).FindAllString(source, -1) {
		if addresses.Replace(url) == url {
			f.t.Fatalf("the test cannot point %s to its own server", url)
		}
	}
	out, err := os.Create(filepath.Join(f.t.TempDir(), "output"))
	harness.Must(f.t, err)
	cmd := exec.CommandContext(f.t.Context(), testenv.Server(f.t, "REDIS_PYTHON"), "-c", addresses.Replace(source), "worker1")
	cmd.Stdout, cmd.Stderr = out, out
	harness.Must(f.t, cmd.Start())
	f.t.Cleanup(func() {
		_, _ = cmd.Wait(), out.Close() // the context has killed it
		f.t.Log(read(f.t, out.Name()))
	})
	return cmd.Process, out.Name()
}

// sessions runs the program as the page's user.
func (f feedRig) sessions() {
	f.data.want("OK", regexp.MustCompile(`(?m)^ACL SETUSER .*`).FindString(read(f.t, docs+feedPage)))
	for _, command := range []string{"set other v px 50", "set session:1 v", "del session:1", "set session:2 v px 100"} {
		f.data.want("^[+:]", command)
	}
	_, output := f.program("Act on expired sessions", strings.NewReplacer("127.0.0.1:7379", "worker:secret@"+f.nodes[0].Forward))
	harness.Until(f.t, harness.Patience, "the program prints a line", func() bool { return strings.Contains(read(f.t, output), "\n") })
	f.feed.await("pending :0 .* lag :0", "xinfo groups "+feedStream)
	if got := read(f.t, output); strings.ReplaceAll(got, "log out session:2\n", "") != "" {
		f.t.Errorf("the program prints %q", got)
	}
}

func (f feedRig) copy() {
	redis := harness.StartRedis(f.t)
	mirror := dial(f.t, redis.Addr)
	process, _ := f.program("Keep a copy of the data", strings.NewReplacer("127.0.0.1:7379", f.nodes[0].Forward, "127.0.0.1:6390", redis.Addr))
	mirror.await("hello", "get greeting")
	f.data.want(":1", "hset h f v")
	f.data.want("OK", "rename greeting moved")
	mirror.await(`\$-1 hello`, "mget greeting moved")
	mirror.await("f v", "hgetall h")
	f.data.want(":1", "pexpire h 50")
	mirror.await(":0", "exists h")
	f.data.want("OK", "flushall")
	f.data.want("OK", "set later v")
	mirror.await(`^\*1 later`, "keys *")

	harness.Must(f.t, process.Signal(syscall.SIGSTOP))
	f.write("ends-the-read")
	f.write("missed")
	f.feed.want("^:", "xtrim "+feedStream+" maxlen 0")
	f.write("next")
	harness.Must(f.t, process.Signal(syscall.SIGCONT))
	mirror.await(":4", "dbsize")
}

func (f feedRig) missedEntries() {
	missed := func() bool {
		f.feed.want("OK", "multi")
		f.feed.want("QUEUED", "xinfo groups "+feedStream)
		f.feed.want("QUEUED", "xreadgroup group logout w streams "+feedStream+" >")
		ids := f.feed.want(`last-delivered-id (\S+) .*? prev (\S+)`, "exec")
		return ids[1] != ids[2]
	}
	f.feed.want("OK", "xgroup setid "+feedStream+" logout $")
	if f.write("read"); missed() {
		f.t.Error("the group sees a gap where none is")
	}
	f.write("unread")
	f.feed.want("^:", "xtrim "+feedStream+" maxlen 0")
	if f.write("newest"); !missed() {
		f.t.Error("the group sees no gap")
	}
}

// write sets a new key, and waits for its event.
func (f feedRig) write(key string) {
	f.t.Helper()
	f.data.want("OK", "set "+key+" v")
	f.awaitEntry("event set db 0 key " + key + " ")
}

func (f feedRig) awaitEntry(pattern string) {
	f.t.Helper()
	f.feed.await(pattern, "xrange "+feedStream+" - +")
}

// client matches replies with regular expressions. A reply is one line, without the lengths of strings.
type client struct {
	t    *testing.T
	conn *harness.Conn
}

func dial(t *testing.T, address string) client { return client{t, harness.Dial(t, address)} }

// do sends the words of a command, and then some arguments that may have spaces.
func (c client) do(command string, more ...string) string {
	return regexp.MustCompile(`\r\n(\$\d+\r\n)?`).ReplaceAllString(c.conn.Do(append(strings.Fields(command), more...)...), " ")
}

func (c client) want(pattern, command string, more ...string) []string {
	c.t.Helper()
	got := c.do(command, more...)
	match := regexp.MustCompile(pattern).FindStringSubmatch(got)
	if match == nil {
		c.t.Fatalf("%.99s %q: got %.999q, want %q", command, more, got, pattern)
	}
	return match
}

func (c client) await(pattern, command string) {
	c.t.Helper()
	harness.Eventually(c.t, harness.Patience, command+" returns "+pattern, func() error {
		got := c.do(command)
		return harness.Unless(regexp.MustCompile(pattern).MatchString(got), "got %.999q", got)
	})
}

func awaitStatus(t *testing.T, n *harness.Node, pattern string, flags ...string) {
	t.Helper()
	harness.Eventually(t, harness.Patience, "the status has "+pattern, func() error {
		out, err := n.Run(append([]string{"status"}, flags...)...)
		return harness.Unless(err == nil && regexp.MustCompile("(?s)"+pattern).Match(out), "%v: %s", err, out)
	})
}
