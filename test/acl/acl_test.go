//go:build blackbox

package acl

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testseed"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const callsPerUser = 50

func TestStandalone(t *testing.T) {
	t.Parallel()
	compare(t, harness.StartRondo(t, harness.Options{}).Forward, 1)
}

func TestRing(t *testing.T) {
	t.Parallel()
	compare(t, harness.StartRing(t, 3, harness.Options{}).Nodes[0].Forward, 2)
}

// client is a connection to one server.
type client struct {
	t    *testing.T
	conn *harness.Conn
}

// all sends commands as a pipeline, and returns their replies.
func (c client) all(commands [][]string) []resp.Value {
	c.t.Helper()
	c.send(commands)
	return c.receive(commands)
}

func (c client) send(commands [][]string) {
	c.t.Helper()
	var raw []byte
	for _, words := range commands {
		raw = harness.AppendCommand(raw, words...)
	}
	if err := c.conn.Send(raw); err != nil {
		c.t.Fatal(err)
	}
}

func (c client) receive(commands [][]string) []resp.Value {
	c.t.Helper()
	replies := make([]resp.Value, len(commands))
	for i := range replies {
		reply, err := c.conn.Receive()
		if err == nil {
			replies[i], _, err = resp.Decode(reply)
		}
		if err != nil {
			c.t.Fatalf("%q: %v", commands[i], err)
		}
	}
	return replies
}

func (c client) do(words ...string) resp.Value {
	c.t.Helper()
	return c.all([][]string{words})[0]
}

// pair is a connection to each of the servers.
type pair struct{ redis, rondo client }

// all sends commands to both servers at once.
func (p pair) all(commands [][]string) (redis, rondo []resp.Value) {
	p.rondo.send(commands)
	return p.redis.all(commands), p.rondo.receive(commands)
}

// comparison is one run of the test.
type comparison struct {
	t           *testing.T
	g           *generator
	admin, user pair
	counts      map[string]int
	meanings    map[string][]string
	differences int
}

func compare(t *testing.T, rondo string, stream uint64) {
	redis := harness.StartRedis(t).Addr
	dial := func() pair { return pair{client{t, harness.Dial(t, redis)}, client{t, harness.Dial(t, rondo)}} }
	c := &comparison{t: t, admin: dial(), user: dial(), counts: map[string]int{}, meanings: map[string][]string{}}
	c.g = &generator{Rand: rand.New(rand.NewPCG(testseed.First(), stream)), commands: sharedCommands(c.admin), categories: texts(c.admin.redis.do("ACL", "CAT"))}
	c.compareCategories()
	c.same("ACL", "SETUSER", "u")
	c.same("ACL", "SETUSER", "runner", "on", "nopass")
	c.expect([][]string{{"AUTH", "runner", ""}}, c.user, whole)
	users := harness.Number(t, "ACL_DECISIONS", 100_000, 3000) / callsPerUser
	for i := range users {
		if c.g.oneIn(20) {
			c.same("CONFIG", "SET", "acl-pubsub-default", pick(c.g, "resetchannels", "resetchannels", "allchannels"))
		}
		c.g.chooseFavourites()
		c.changeUser()
		c.compareDescriptions()
		if calls := c.dryRun(); i%5 == 0 {
			c.reallyRun(calls)
		}
	}
	t.Logf("%d commands that both servers have, %d users, %d differences", len(c.g.commands), users, c.differences)
	for _, what := range []string{
		"SETUSER accepted", "SETUSER refused", "DRYRUN allowed", "DRYRUN denied command", "DRYRUN denied key", "DRYRUN denied channel", "DRYRUN error",
		"plain allowed", "plain denied", "MULTI allowed", "MULTI denied", "EXEC allowed", "EXEC denied", "script allowed", "script denied", "acl_check_cmd", "LOG entries",
	} {
		if t.Logf("%7d %s", c.counts[what], what); c.counts[what] == 0 {
			t.Errorf("the test had no case of %s", what)
		}
	}
}

// sharedCommands returns the commands and subcommands that both servers list.
func sharedCommands(p pair) (all []command) {
	var questions [][]string
	ours := texts(p.rondo.do("COMMAND", "LIST"))
	for _, name := range slices.Sorted(slices.Values(texts(p.redis.do("COMMAND", "LIST")))) {
		if slices.Contains(ours, name) {
			all = append(all, command{name: name})
			questions = append(questions, []string{"COMMAND", "DOCS", name}, []string{"COMMAND", "INFO", name})
		}
	}
	answers := p.redis.all(questions)
	for i := range all {
		all[i].arguments, all[i].categories = field(answers[2*i].Elems[1], "arguments").Elems, texts(answers[2*i+1].Elems[0].Elems[6])
	}
	return all
}

func (c *comparison) differs(what any, redis, rondo string) {
	c.t.Helper()
	c.t.Errorf("%q\nredis %q\nrondo %q\n%q", what, redis, rondo, texts(c.admin.rondo.do("ACL", "LIST")))
	if c.differences++; c.differences >= 10 {
		c.t.FailNow()
	}
}

// whole shows all of a reply.
func whole(v resp.Value) string { return string(v.AppendTo(nil, 2)) }

// expect sends commands to both servers, compares what show makes of the replies, and returns the replies of Redis.
func (c *comparison) expect(commands [][]string, p pair, show func(resp.Value) string) []resp.Value {
	c.t.Helper()
	want, got := p.all(commands)
	for i := range commands {
		if show(want[i]) != show(got[i]) {
			c.differs(commands[i], show(want[i]), show(got[i]))
		}
	}
	return want
}

func (c *comparison) same(words ...string) resp.Value {
	c.t.Helper()
	return c.expect([][]string{words}, c.admin, whole)[0]
}

func (c *comparison) compareCategories() {
	want, got := append(slices.Clone(c.g.categories), "json", "bloom"), texts(c.admin.rondo.do("ACL", "CAT"))
	if !slices.Equal(got, want) {
		c.t.Errorf("ACL CAT: %q; want %q", got, want)
	}
	for _, category := range c.g.categories {
		c.expect([][]string{{"ACL", "CAT", category}}, c.admin, func(v resp.Value) string {
			shared := slices.DeleteFunc(texts(v), func(name string) bool {
				return !slices.ContainsFunc(c.g.commands, func(known command) bool { return known.name == name })
			})
			return fmt.Sprint(slices.Sorted(slices.Values(shared)))
		})
	}
}

// changeUser applies random modifiers to the user u, until some are accepted.
func (c *comparison) changeUser() {
	if c.g.oneIn(10) {
		c.same("ACL", "DELUSER", "u")
	}
	for c.same(append([]string{"ACL", "SETUSER", "u"}, c.g.modifiers()...)...).IsError() {
		c.counts["SETUSER refused"]++
	}
	c.counts["SETUSER accepted"]++
}

// compareDescriptions compares GETUSER and LIST. Rondo shows the rules for commands as they were given, so Redis is asked what they mean.
func (c *comparison) compareDescriptions() {
	describe := func(replies []resp.Value) string {
		u, all := replies[0], texts(replies[1])
		line := all[slices.IndexFunc(all, func(l string) bool { return strings.HasPrefix(l, "user u ") })]
		text := fmt.Sprint(texts(field(u, "flags")), texts(field(u, "passwords")))
		for _, s := range append([]resp.Value{u}, field(u, "selectors").Elems...) {
			rules := field(s, "commands").Str
			text += fmt.Sprintf(" (%q %q %s)", field(s, "keys").Str, field(s, "channels").Str, c.meaning(rules))
			line = strings.Replace(line, rules, "COMMANDS", 1)
		}
		return text + "\n" + line
	}
	redis, rondo := c.admin.all([][]string{{"ACL", "GETUSER", "u"}, {"ACL", "LIST"}})
	if want, got := describe(redis), describe(rondo); want != got {
		c.differs("GETUSER and LIST", want, got)
	}
}

// meaning returns rules for commands in the form that Redis gives to all equal ones.
func (c *comparison) meaning(rules string) []string {
	if known, ok := c.meanings[rules]; ok {
		return known
	}
	replies := c.admin.redis.all([][]string{append([]string{"ACL", "SETUSER", "copy"}, strings.Fields(rules)...), {"ACL", "GETUSER", "copy"}})
	if replies[0].IsError() {
		c.t.Fatalf("%s: %s", rules, replies[0].Str)
	}
	canonical := field(replies[1], "commands").Str
	c.meanings[rules] = slices.Sorted(strings.FieldsSeq(strings.ToLower(canonical)))
	return c.meanings[rules]
}

// call is a command with arguments, and Redis's decision on it.
type call struct {
	command
	words     []string
	denied    bool
	malformed bool // the number of arguments is wrong, or the subcommand unknown
}

func (c *comparison) dryRun() []call {
	calls, questions := make([]call, callsPerUser), make([][]string, callsPerUser)
	for i := range calls {
		calls[i].command, calls[i].words = c.g.call()
		questions[i] = append([]string{"ACL", "DRYRUN", "u"}, calls[i].words...)
	}
	for i, reply := range c.expect(questions, c.admin, whole) {
		switch calls[i].denied = reply.Kind == resp.KindBulk; {
		case calls[i].denied:
			c.counts["DRYRUN denied "+reply.Str[strings.LastIndexByte(reply.Str, ' ')+1:]]++
		case reply.IsError():
			calls[i].malformed = true
			c.counts["DRYRUN error"]++
		default:
			c.counts["DRYRUN allowed"]++
		}
	}
	return calls
}
