//go:build blackbox

package acl

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
	"github.com/rondokv/rondo/test/testseed"
)

func TestDatabasesStandalone(t *testing.T) {
	t.Parallel()
	valkey := harness.StartRedisProgram(t, testenv.Server(t, "VALKEY"))
	c := compareWithValkey(t, valkey.Addr, harness.StartRondo(t, harness.Options{}).Forward)
	c.standalone = true
	c.runStories()
	c.loseDatabaseWhileBlocked()
	c.g = &generator{Rand: rand.New(rand.NewPCG(testseed.First(), 3)), commands: sharedCommands(c.admin)}
	c.runAllCommands()
	c.judgeRandomUsers()
}

func TestDatabasesRing(t *testing.T) {
	if testing.Short() {
		t.Skip("long: run it without -short")
	}
	t.Parallel()
	valkey := harness.StartRedisProgram(t, testenv.Server(t, "VALKEY"))
	for _, n := range harness.StartRing(t, 3, harness.Options{}).Nodes {
		c := compareWithValkey(t, valkey.Addr, n.Forward)
		c.runStories()
		c.loseDatabaseWhileBlocked()
	}
}

// valkeyComparison compares the rules for databases. The side "redis" of its pairs is Valkey.
type valkeyComparison struct {
	comparison
	dial       func() pair
	standalone bool
	counted    map[string]int // Valkey's denials at begin; its CONFIG RESETSTAT keeps them
	target     string         // of MIGRATE: the host and port of the node
}

func compareWithValkey(t *testing.T, valkey, rondo string) *valkeyComparison {
	dial := func() pair { return pair{client{t, harness.Dial(t, valkey)}, client{t, harness.Dial(t, rondo)}} }
	return &valkeyComparison{comparison: comparison{t: t, admin: dial()}, dial: dial, target: strings.Replace(rondo, ":", " ", 1)}
}

// olderTexts match what Rondo words as Redis 7.0 does, in the words of both servers. Denied databases are not among them.
var olderTexts = map[string]*regexp.Regexp{
	"no command": regexp.MustCompile(`(ACL failure in script: )?(User u|[Tt]his user) has no permissions to run .*|The user executing the script can't run .*`),
	"no key":     regexp.MustCompile(`No permissions to access a key|this user has no permissions to access one of the keys.*`),
	"no access":  regexp.MustCompile(`(User u|This user) has no permissions to access the`),
	"in script":  regexp.MustCompile(`script: (\w+, )?on @user_script`),
}

// reworded shows all of a reply, with one wording for each of olderTexts.
func reworded(v resp.Value) string {
	text := v.Str
	for short, wordings := range olderTexts {
		text = wordings.ReplaceAllString(text, short)
	}
	for _, e := range v.Elems {
		text += "(" + reworded(e) + ")"
	}
	return fmt.Sprintf("%v %d %s", v.Kind, v.Int, text)
}

// parse returns the commands of a story's line.
func (c *valkeyComparison) parse(line string) (commands [][]string) {
	for text := range strings.SplitSeq(line, "; ") {
		args, _ := resp.SplitWords([]byte(text))
		if len(args) == 0 {
			c.t.Fatalf("malformed command: %s", text)
		}
		var words []string
		for _, a := range args {
			words = append(words, string(a))
		}
		commands = append(commands, words)
	}
	return commands
}

func (c *valkeyComparison) run(p pair, line string) {
	c.t.Helper()
	c.expect(c.parse(line), p, reworded)
}

// begin empties the servers, and connects as the user u.
func (c *valkeyComparison) begin() {
	c.run(c.admin, "SELECT 0; FLUSHALL; ACL SETUSER u reset on nopass; ACL LOG RESET; CONFIG RESETSTAT")
	c.user, c.counted = c.dial(), c.admin.redis.denialsSince(nil)
	c.run(c.user, "AUTH u any")
}

// end compares the records of the denials since begin.
func (c *valkeyComparison) end() {
	c.t.Helper()
	c.expect(c.parse("ACL LOG 1000"), c.admin, logEntries)
	want, got := c.admin.redis.denialsSince(c.counted), c.admin.rondo.denialsSince(nil)
	if !maps.Equal(want, got) {
		c.differs("INFO", fmt.Sprint(want), fmt.Sprint(got))
	}
}

// denialsSince returns by how much the counters of denials in INFO have grown.
func (c client) denialsSince(before map[string]int) map[string]int {
	grown, counter := map[string]int{}, regexp.MustCompile(`acl_access_denied_(cmd|key|channel|db):(\d+)`)
	for _, match := range counter.FindAllStringSubmatch(c.do("INFO", "stats").Str, -1) {
		n, err := strconv.Atoi(match[2])
		harness.Must(c.t, err)
		grown[match[1]] = n - before[match[1]]
	}
	return grown
}

// setRules replaces the rights of u, and compares their descriptions. REQUIRES: a selector limits the databases.
func (c *valkeyComparison) setRules(rules string) {
	c.t.Helper()
	c.run(c.admin, "ACL SETUSER u reset on nopass "+rules)
	c.expect(c.parse("ACL LIST"), c.admin, func(v resp.Value) string { return v.Elems[1].Str }) // after the default user
	c.expect(c.parse("ACL GETUSER u"), c.admin, func(v resp.Value) string {
		if i := slices.Index(texts(v), "level"); i >= 0 { // Rondo's last field
			v.Elems = v.Elems[:i]
		}
		return whole(v)
	})
}

func (c *valkeyComparison) runStories() {
	stories, err := os.ReadFile("testdata/databases.txt")
	harness.Must(c.t, err)
	for story := range strings.SplitSeq(strings.ReplaceAll(string(stories), "$TARGET", c.target), "\n\n") {
		c.begin()
		for line := range strings.Lines(story) {
			c.step(strings.TrimSpace(line))
		}
		c.end()
	}
}

func (c *valkeyComparison) step(line string) {
	switch kind, rest, _ := strings.Cut(line, " "); kind {
	case "#":
	case "rules":
		c.setRules(rest)
	case "admin":
		c.run(c.admin, rest)
	case "user", "alone":
		if kind == "user" || c.standalone {
			c.run(c.user, rest)
		}
	case "rondo":
		commands, want, _ := strings.Cut(rest, " => ")
		replies := c.user.rondo.all(c.parse(commands))
		if got := whole(replies[len(replies)-1]); !strings.Contains(got, want) {
			c.t.Errorf("%s: got %q", line, got)
		}
	default:
		c.t.Fatalf("unknown kind of line: %s", line)
	}
}

func (c *valkeyComparison) loseDatabaseWhileBlocked() {
	for blocks, wakes := range map[string]string{"BLPOP k 0": "RPUSH k x; LLEN k", "XREAD BLOCK 0 STREAMS k 0": "XADD k 1-1 f v"} {
		c.begin()
		c.setRules("~* +@all db=0")
		blocked := c.parse(blocks)
		c.user.redis.send(blocked)
		c.user.rondo.send(blocked)
		harness.Until(c.t, harness.Patience, "both clients block", func() bool {
			valkey, rondo := c.admin.all(c.parse("INFO clients"))
			return strings.Count(valkey[0].Str+rondo[0].Str, "\nblocked_clients:1") == 2
		})
		c.setRules("~* +@all db=1")
		c.run(c.admin, wakes)
		if want, got := whole(c.user.redis.receive(blocked)[0]), whole(c.user.rondo.receive(blocked)[0]); want != got {
			c.differs(blocks, want, got)
		}
		c.end()
	}
}

// stricter reports whether Rondo may deny a command that Valkey allows. The stories have these commands.
func (c command) stricter() bool {
	return slices.Contains([]string{"move", "copy", "cluster|countkeysinslot", "cluster|getkeysinslot"}, c.name)
}

// runAllCommands judges every command in a forbidden database, and sends those that are denied.
func (c *valkeyComparison) runAllCommands() {
	c.begin()
	c.setRules("~* &* +@all db=5")
	denied := 0
	for _, cmd := range slices.DeleteFunc(slices.Clone(c.g.commands), command.stricter) {
		words := c.validCall(cmd)
		verdict := c.same(append([]string{"ACL", "DRYRUN", "u"}, words...)...)
		if verdict.Kind == resp.KindBulk && cmd.name != "migrate" { // its target is random
			c.expect([][]string{words}, c.user, whole)
			denied++
		}
	}
	c.end()
	if c.t.Logf("%d of %d commands are denied", denied, len(c.g.commands)); denied == 0 {
		c.t.Error("no command was denied")
	}
}

// validCall returns a command with random arguments. A few commands of Valkey take numbers of arguments that Redis 7.0 refuses.
func (c *valkeyComparison) validCall(cmd command) (words []string) {
	for range 100 {
		words = c.g.appendAll(strings.Split(cmd.name, "|"), cmd.arguments)
		if resp.Lookup(cmd.name).ArityOK(len(words)) {
			break
		}
	}
	return words
}

// judgeRandomUsers compares which denial wins among several selectors.
func (c *valkeyComparison) judgeRandomUsers() {
	g := c.g
	db := func() string { return pick(g, "0", "1", "2") }
	selector := func(databases ...string) string {
		return strings.Join([]string{
			pick(g, "~*", "~a", "%R~*", "&a"), pick(g, "+@all", "+@all", "+@read", "+select", "+@all -@write"),
			pick(g, append(databases, "resetdbs", "db="+db(), "db="+db()+","+db())...),
		}, " ")
	}
	calls := []string{"GET a", "SET b 1", "MGET a b", "SELECT 0", "SELECT 1", "SWAPDB 0 1", "SWAPDB 2 1", "FLUSHDB", "FLUSHALL", "SPUBLISH a x", "EVAL x 1 b"}
	for range harness.Number(c.t, "ACL_DECISIONS", 100_000, 3000) / callsPerUser {
		rules := selector()
		for range g.IntN(3) {
			rules += " (" + selector("alldbs") + ")"
		}
		c.setRules(rules)
		c.run(c.admin, strings.Join(append([]string{"SELECT " + db()}, calls...), "; ACL DRYRUN u "))
	}
}
