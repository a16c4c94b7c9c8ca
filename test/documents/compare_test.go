//go:build blackbox

package documents

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

const (
	epochCommands   = 100 // on the same keys, from one seed
	mostDifferences = 30
)

func TestAgreesWithKvrocks(t *testing.T) {
	if testing.Short() {
		t.Skip("make documents installs Kvrocks and runs it")
	}
	t.Run("node", func(t *testing.T) {
		compare(t, harness.Number(t, "COMMANDS", 100000, 0), 1, harness.StartRondo(t, harness.Options{}))
	})
	t.Run("cluster", func(t *testing.T) {
		compare(t, harness.Number(t, "CLUSTER_COMMANDS", 20000, 0), 2, harness.StartRing(t, 3, harness.Options{}).Nodes...)
	})
}

func TestGeneratorHasEveryCommand(t *testing.T) {
	want := array{"json.debug", "json.debug|help", "json.debug|memory", "json.numpowby"} // Kvrocks has no comparable replies
	for _, f := range (generator{}).forms() {
		want = append(want, "json."+strings.ToLower(f.name))
	}
	node := connect(t, harness.StartRondo(t, harness.Options{}).Forward)
	got := node.do([]string{"COMMAND", "LIST", "FILTERBY", "PATTERN", "json.*"})[0]
	if !equal(sorted(got), sorted(want)) {
		t.Errorf("JSON commands of the node: %s", contrast(sorted(got), sorted(want)))
	}
}

// server runs commands, and returns their replies as values.
type server struct {
	t      *testing.T
	client *redis.Client
}

func connect(t *testing.T, addr string) server {
	c := redis.NewClient(&redis.Options{Addr: addr, Protocol: 2, MaxRetries: -1, ReadTimeout: time.Minute})
	t.Cleanup(func() { _ = c.Close() }) // no reply is awaited
	return server{t, c}
}

// do sends the commands in one pipeline.
func (s server) do(commands ...[]string) (replies array) {
	pipe := s.client.Pipeline()
	var results []*redis.Cmd
	for _, words := range commands {
		args := make([]any, len(words))
		for i, w := range words {
			args[i] = w
		}
		results = append(results, pipe.Do(s.t.Context(), args...))
	}
	_, _ = pipe.Exec(s.t.Context()) // each result has its error
	for _, r := range results {
		v, err := r.Result()
		if err != nil {
			v = err
		}
		replies = append(replies, mapLeaves(v, func(leaf any) any {
			err, failed := leaf.(error)
			switch {
			case leaf == nil || errors.Is(err, redis.Nil):
				return absent
			case !failed:
				return leaf
			case !strings.HasPrefix(err.Error(), "ERR ") && !strings.HasPrefix(err.Error(), "WRONGTYPE "):
				s.t.Fatalf("%.200q at %s: %v", commands, s.client.Options().Addr, err)
			}
			return refused
		}))
	}
	return replies
}

// outcome is the reply to a command, and the documents afterwards.
type outcome struct{ reply, doc, other any }

// observation returns the commands whose replies make an outcome.
func observation(c command, words []string) [][]string {
	commands := [][]string{words, {"JSON.GET", c.key}}
	if c.is("MSET") {
		commands = append(commands, []string{"JSON.GET", c.args[1]})
	}
	return commands
}

func outcomeOf(c command, replies array) outcome {
	o := outcome{reply: replies[0], doc: decode(replies[1])}
	switch c.name {
	case "GET", "MGET", "NUMINCRBY", "NUMMULTBY", "ARRPOP":
		o.reply = decode(o.reply)
	case "MSET":
		o.other = decode(replies[2])
	}
	return o
}

// comparison holds the servers and the counts of a run.
type comparison struct {
	t       *testing.T
	kvrocks server
	rondo   []server

	applied                          map[string]int // by rule
	confirmed                        map[string]int // by command: successes that needed no rule
	same, changes, large, difference int            // commands
}

func compare(t *testing.T, commands, seed int, nodes ...*harness.Node) {
	c := &comparison{t: t, kvrocks: connect(t, harness.StartKvrocks(t).Addr), applied: map[string]int{}, confirmed: map[string]int{}}
	for _, n := range nodes {
		c.rondo = append(c.rondo, connect(t, n.Forward))
	}
	seed = harness.Number(t, "SEED", seed, 0)
	for epoch := range commands / epochCommands {
		c.runEpoch(generator{rand.New(rand.NewPCG(uint64(seed), uint64(epoch))), epoch%10 == 9}, epoch)
		if c.difference == mostDifferences {
			t.Fatalf("SEED=%d: stopped after epoch %d", seed, epoch)
		}
	}
	t.Logf("SEED=%d: %d commands, %d changed a document, %d left a document above 8 KB; %d agree without a rule, %d differ",
		seed, commands, c.changes, c.large, c.same, c.difference)
	for _, r := range rules() {
		t.Logf("%6d %s: %s", c.applied[r.name], r.name, r.reason)
	}
	for _, f := range (generator{}).forms() {
		if c.confirmed[f.name] == 0 {
			t.Errorf("JSON.%s never succeeded without a rule", f.name)
		}
	}
	t.Logf("successes without a rule: %v", c.confirmed)
}

// runEpoch uses two new documents and a string. It ends at the first difference.
func (c *comparison) runEpoch(g generator, epoch int) {
	docs := object{fmt.Sprint("one:", epoch): absent, fmt.Sprint("two:", epoch): absent}
	keys := slices.Sorted(maps.Keys(docs))
	docs["string"] = refused
	c.kvrocks.do([]string{"SET", "string", "1"})
	c.rondo[0].do([]string{"SET", "string", "1"})
	for step := range epochCommands {
		i := g.IntN(2)
		key, other := keys[i], keys[1-i]
		if g.chance(1) {
			key = "string"
		}
		x := &trial{command: g.command(key, other, docs[key]), before: docs[key], kvrocks: c.kvrocks}
		theirs := x.runAtKvrocks()
		x.want, x.got = theirs, c.runAtRondo(g, x.command, other)
		used := c.applyRules(x)
		if !equal(x.want, x.got) {
			c.difference++
			c.t.Errorf("epoch %d, step %d: %.200q\nrules: %q\nmatches: %.300s\nreply: %s\ndocument: %s\nsecond document: %s",
				epoch, step, x.forRondo(), used, encode(x.matches),
				contrast(x.got.reply, x.want.reply), contrast(x.got.doc, x.want.doc), contrast(x.got.other, x.want.other))
			return
		}
		// Only Kvrocks is ever corrected, so the rows of Rondo's documents keep their whole history.
		if !equal(theirs.doc, x.want.doc) {
			c.kvrocks.do(store(key, x.want.doc))
		}
		if !equal(x.before, x.want.doc) {
			c.changes++
		}
		docs[key] = x.want.doc
		if x.is("MSET") {
			docs[other] = x.want.other
		}
	}
}

// runAtRondo runs a command at any node: by itself, in a script, or in a transaction that also reads the result.
func (c *comparison) runAtRondo(g generator, cmd command, other string) outcome {
	node, commands := pick(g, c.rondo...), observation(cmd, cmd.forRondo())
	var replies array
	switch g.IntN(10) {
	case 0:
		all := node.do(slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})...)
		replies = all[len(all)-1].(array)
	case 1:
		commands[0] = append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "2", cmd.key, other}, commands[0]...)
		if cmd.is("RESP") { // Lua would round large integers
			commands[0] = cmd.forRondo()
		}
		fallthrough
	default:
		replies = node.do(commands...)
	}
	if text, _ := replies[1].(string); len(text) > 8<<10 { // too large to be packed into one row
		c.large++
	}
	return outcomeOf(cmd, replies)
}

// applyRules returns the rules that had an effect. A correction is made even if the servers agree, since both might be wrong.
func (c *comparison) applyRules(x *trial) (used []string) {
	for _, r := range rules() {
		want, got := x.want, x.got
		r.apply(x)
		if !equal(want, x.want) || !equal(got, x.got) {
			used = append(used, r.name)
			c.applied[r.name]++
		}
	}
	if len(used) == 0 && equal(x.want, x.got) {
		c.same++
		if len(x.matches) > 0 && x.got.reply != refused {
			c.confirmed[x.name]++
		}
	}
	return used
}

// contrast shows two values from shortly before their first difference.
func contrast(got, want any) string {
	a, b := encode(got), encode(want)
	if a == b {
		return fmt.Sprintf("both %.60s", a)
	}
	same := 0
	for same < min(len(a), len(b)) && a[same] == b[same] {
		same++
	}
	from := max(same-50, 0)
	return fmt.Sprintf("\n  got  %.160s\n  want %.160s", a[from:], b[from:])
}

// store returns the command that makes a key hold a document.
func store(key string, doc any) []string {
	if doc == absent {
		return []string{"DEL", key}
	}
	return []string{"JSON.SET", key, "$", encode(doc)}
}

// trial is one command at both servers.
type trial struct {
	command
	kvrocks server
	before  any     // the document
	matches array   // the values that Kvrocks finds at the path before the command
	want    outcome // that of Kvrocks, until a rule corrects it
	got     outcome // that of Rondo
}

func (x *trial) runAtKvrocks() outcome {
	c := x.command
	x.matches, _ = decode(x.kvrocks.do([]string{"JSON.GET", c.key, c.path.String()})[0]).(array)
	if slices.ContainsFunc(x.matches, x.searchesNothing) {
		c.path = path{{member, ".nowhere"}} // see the rule "empty search"
	}
	return outcomeOf(c, x.kvrocks.do(observation(c, c.forKvrocks())...))
}

// instead returns the outcome that another command would have had at Kvrocks.
func (x *trial) instead(name string, p path, args ...string) outcome {
	c := command{name: name, key: "copy", path: p, args: args}
	return outcomeOf(c, x.kvrocks.do(append([][]string{store(c.key, x.before)}, observation(c, c.forKvrocks())...)...)[1:])
}

// wantNoChange expects a reply, and the document as it was.
func (x *trial) wantNoChange(reply any) { x.want.reply, x.want.doc = reply, x.before }

// ran reports whether the key held a document, and the command is expected to succeed.
func (x *trial) ran() bool { return !is[special](x.before) && x.want.reply != refused }
