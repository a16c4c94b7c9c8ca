package bulkload

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/test/servertest"
)

const farExpiry = 4_000_000_000_000

// target is a server with a client for the test.
type target struct {
	*servertest.Client
	t     *testing.T
	shard endpoint.Shard
}

func newTarget(t *testing.T) target {
	s := servertest.NewServer(t)
	e, err := endpoint.Parse("redis://"+s.ForwardAddr, endpoint.Options{})
	if err != nil {
		t.Fatal(err)
	}
	server, err := endpoint.Open(t.Context(), e)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	return target{Client: s.DialForward(), t: t, shard: server.Shards()[0]}
}

// run sends commands that are separated by semicolons. K stands for the key, and LONG for a text of 200 KB.
func (c target) run(key, commands string) {
	c.t.Helper()
	for line := range strings.SplitSeq(commands, ";") {
		words := strings.Fields(strings.ReplaceAll(line, "LONG", strings.Repeat("x", 200<<10)))
		words[slices.Index(words, "K")] = key
		if reply := c.Do(words...); reply.IsError() {
			c.t.Fatalf("%s: %s", line, reply.Str)
		}
	}
}

// load loads one payload, and returns the counts and the phrases about keys that differ.
func (c target) load(o Options, key, payload string, expiresAt int64) (Counts, string) {
	c.t.Helper()
	var mu sync.Mutex
	var named []string
	o.TempDir = c.t.TempDir()
	o.Differs = func(text string) {
		mu.Lock()
		defer mu.Unlock()
		named = append(named, text)
	}
	l := New(c.t.Context(), c.shard, o)
	_ = l.AddPayload(0, []byte(key), []byte(payload), expiresAt) // Close returns the same error
	if err := l.Close(); err != nil {
		c.t.Fatal(err)
	}
	return l.Counts(), strings.Join(named, "\n")
}

func TestAKeptKeyIsNamedIfItDiffers(t *testing.T) {
	const group = "XADD K 1-1 f a; XADD K 2-1 f b; XGROUP CREATE K g 0; XREADGROUP GROUP g ann COUNT 1 STREAMS K >"
	const largeGroup = "XADD K 1-1 f LONG; XADD K 2-1 f LONG; XADD K 3-1 f LONG; XGROUP CREATE K g 0; XREADGROUP GROUP g ann COUNT 1 STREAMS K >"
	c := newTarget(t)
	for i, story := range []struct{ make, change string }{
		{"SET K old", "SET K new"},
		{"SET K old", "EXPIRE K 5000"},
		{"INCR K", "INCR K"},
		{"SET K a", "DEL K; RPUSH K a"},
		{"PFADD K a b", "PFADD K c"},
		{"RPUSH K a b", "RPUSH K c"},
		{"RPUSH K a b", "LPOP K; RPUSH K a"},
		{"SADD K a b", "SREM K a; SADD K c"},
		{"ZADD K 1 a", "ZADD K 2 a"},
		{"HSET K a b", "HSET K a c"},
		{"HSET K a b; HEXPIRE K 5000 FIELDS 1 a", "HPERSIST K FIELDS 1 a"},
		{"JSON.SET K $ [1]", "JSON.SET K $ [2]"},
		{"BF.ADD K a", "BF.ADD K b"},
		{group, "XACK K g 1-1"},
		{group, "XCLAIM K g bob 0 1-1"},
		{group, "XGROUP SETID K g 2-1"},
		{"RPUSH K LONG LONG LONG a", "LSET K -1 b"},
		{"HSET K a LONG b LONG c LONG", "HSET K a b"},
		{"SETRANGE K 5000000 a", "SETRANGE K 1 a"},
		{largeGroup, "XACK K g 1-1"},
	} {
		key := fmt.Sprint("key", i)
		c.run(key, story.make)
		payload := c.Do("DUMP", key).Str
		c.run(key, "DEL K")
		for _, want := range []Counts{{Keys: 1}, {Kept: 1}} {
			got, named := c.load(Options{KeepExisting: true}, key, payload, 0)
			if got.Keys != want.Keys || got.Kept != want.Kept || got.Differing != 0 {
				t.Errorf("%s: %+v, want %+v\n%s", story.make, got, want, named)
			}
		}
		c.run(key, story.change)
		changed := c.Do("DUMP", key).Str
		got, named := c.load(Options{KeepExisting: true}, key, payload, 0)
		if got.Keys != 0 || got.Kept != 1 || got.Differing != 1 || named != fmt.Sprintf("key %q in database 0 exists with another value or TTL", key) {
			t.Errorf("%s, then %s: %+v\n%s", story.make, story.change, got, named)
		}
		if c.Do("DUMP", key).Str != changed {
			t.Errorf("%s: the load has changed the key", story.make)
		}
	}
}

func TestSiblingsAreLoaded(t *testing.T) {
	c := newTarget(t)
	c.run("newest", "SET K c")
	payload := c.Do("DUMP", "newest").Str
	many := strings.Fields("c" + strings.Repeat(" older", 64))
	for _, step := range []struct {
		key, before  string
		replace      bool
		values, want []string
		counts       Counts
		named        string
	}{
		{key: "cart:1", counts: Counts{Keys: 1}},
		{key: "cart:1", counts: Counts{Kept: 1}},
		{key: "cart:1", before: "SET K c KEEPTTL", want: []string{"c"}, counts: Counts{Kept: 1, Differing: 1}, named: "another value"},
		{key: "cart:1", replace: true, counts: Counts{Keys: 1}},
		{key: "cart:2", before: "HSET K f v", replace: true, counts: Counts{Keys: 1}},
		{key: "cart:3", values: many, want: many[:64], counts: Counts{Keys: 1, Differing: 1}, named: "newest 64 of 65 siblings"},
		{key: "plain", want: []string{"c"}, counts: Counts{Keys: 1, Differing: 1}, named: "lacks the rule"},
	} {
		if step.before != "" {
			c.run(step.key, step.before)
		}
		if step.values == nil {
			step.values = []string{"c", "b", "a"}
		}
		if step.want == nil {
			step.want = step.values
		}
		siblings := func(int, []byte) (values [][]byte, _ error) {
			for _, v := range step.values {
				values = append(values, []byte(v))
			}
			return values, nil
		}
		counts, named := c.load(Options{KeepExisting: !step.replace, Siblings: siblings}, step.key, payload, farExpiry)
		reply, err := c.shard.Client(0).Do(t.Context(), "GETCTX", step.key).Slice()
		if err != nil || fmt.Sprint(reply[1]) != fmt.Sprint(step.want) || counts != step.counts || !strings.Contains(named, step.named) {
			t.Errorf("%+v: %v, %v, %+v\n%s", step, reply, err, counts, named)
		}
		if at := c.shard.Client(0).Do(t.Context(), "PEXPIRETIME", step.key).Val(); at != int64(farExpiry) {
			t.Errorf("%s expires at %v", step.key, at)
		}
	}
}
