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

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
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
	newFeedRig(t, ring.Nodes).permissions()
	c.want("OK", "config set feed.db 15") // its streams are no obstacle
	ring.Nodes[2].Stop()
	c.await("ring_nodes_alive:2", "info ring")
	c.want("all nodes are reachable", "config set feed.db 14")
	c.want("OK", "config set feed.db off")
}

// The programs run with the newest redis-py and with Debian's. They use the first node until it dies.
func TestFeedProgramsOutliveTheirNode(t *testing.T) {
	t.Parallel()
	ring := harness.StartRing(t, 3, fewPartitions())
	f := newFeedRig(t, ring.Nodes[1:])
	f.data.want("OK", "config set feed.db 15 feed.expired-values 1kb")
	f.data.want(":1", "bf.add early-filter x")
	var mirrors []client
	var outputs []string
	for i, python := range []string{testenv.Python(t), debianPython(t)} {
		redis, nodes := harness.StartRedis(t), []string{"redis://" + ring.Nodes[0].Forward, "redis://" + ring.Nodes[1].Forward}
		mirror := dial(t, redis.Addr)
		mirror.want("OK", "set stale v")
		f.program(python, mirrorSource(t), append([]string{"redis://" + redis.Addr}, nodes...)...)
		// With a group of its own, each worker prints each session.
		_, output := f.program(python, strings.Replace(workerSource(t), `"logout"`, fmt.Sprintf(`"group%d"`, i), 1), append([]string{"worker1"}, nodes...)...)
		mirrors, outputs = append(mirrors, mirror), append(outputs, output)
	}
	round := func(r string) {
		for _, command := range []string{
			"set string @", "rpush list @", "sadd set @", "zadd zset 1 @", "xadd stream * f @", "pfadd hll @", "bf.add filter @", "json.set doc $ 1",
			"hset hash f @ brief v", "hpexpire hash 100 fields 1 brief", "hexpire hash 9000 fields 1 f", "set session:@ user-@ px 100",
		} {
			f.data.await(`^[^-]`, strings.ReplaceAll(command, "@", r))
		}
		for i, mirror := range mirrors {
			for _, command := range []string{"get string", "lrange list 0 -1", "smembers set", "zrange zset 0 -1", "xrange stream - +"} {
				mirror.await(r, command)
			}
			mirror.await(`^\*2 f `+r, "hgetall hash")
			mirror.await(":7", "dbsize")
			harness.Until(t, 2*harness.Patience, "the worker prints the session", func() bool {
				return strings.Contains(read(t, outputs[i]), fmt.Sprintf("log out b'session:%s' b'user-%[1]s'", r))
			})
		}
		f.feed.await("pending :0 .* pending :0", "xinfo groups "+feedStream)
	}
	round("before")
	ring.Nodes[0].Kill()
	f.data.await("ring_nodes_alive:2", "info ring")
	for _, output := range outputs {
		harness.Until(t, harness.Patience, "the worker changes its node", func() bool { return strings.Contains(read(t, output), "trying the next node") })
	}
	round("after")
}

// debianPython returns the Python that has Debian's redis-py.
func debianPython(t *testing.T) string {
	const python = "/usr/bin/python3"
	if exec.CommandContext(t.Context(), python, "-c", "import redis").Run() != nil {
		testenv.Missing(t, "Debian's python3-redis")
	}
	return python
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

func workerSource(t *testing.T) string { return sourceUnder(t, "Act on expired sessions") }
func mirrorSource(t *testing.T) string { return sourceUnder(t, "Keep a copy of the data") }

// sourceUnder returns the program under a heading of the page.
func sourceUnder(t *testing.T, heading string) string {
	_, section, _ := strings.Cut(read(t, docs+feedPage), "## "+heading+"\n")
	_, source, _ := strings.Cut(section, "```python\n")
	source, _, _ = strings.Cut(source, "```")
	return source
}

// program starts a program. It returns the process, and the file with its output.
func (f feedRig) program(python, source string, args ...string) (*os.Process, string) {
	out, err := os.Create(filepath.Join(f.t.TempDir(), "output"))
	harness.Must(f.t, err)
	cmd := exec.CommandContext(f.t.Context(), python, append([]string{"-c", source}, args...)...)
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
	_, output := f.program(testenv.Python(f.t), workerSource(f.t), "worker1", "redis://worker:secret@"+f.nodes[0].Forward)
	harness.Until(f.t, harness.Patience, "the program prints a line", func() bool { return strings.Contains(read(f.t, output), "\n") })
	f.feed.await("pending :0 .* lag :0", "xinfo groups "+feedStream)
	if got := read(f.t, output); strings.ReplaceAll(got, "log out b'session:2' None\n", "") != "" {
		f.t.Errorf("the program prints %q", got)
	}
}

func (f feedRig) copy() {
	redis := harness.StartRedis(f.t)
	mirror := dial(f.t, redis.Addr)
	start := func() *os.Process {
		process, _ := f.program(testenv.Python(f.t), mirrorSource(f.t), "redis://"+redis.Addr, "redis://"+f.nodes[0].Forward)
		return process
	}
	process := start()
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

	f.write("after-the-gap")
	mirror.await(":5", "dbsize") // so the position is behind the gap
	harness.Must(f.t, process.Kill())
	mirror.want("OK", "set own v")
	f.write("while-down")
	start()
	mirror.await(":1", "exists while-down")
	mirror.want(":1", "exists own") // the restart has copied only the changes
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
