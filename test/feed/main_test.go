//go:build blackbox

package feed

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/differential"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/stress"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const (
	feedDB       = "15"
	outboxMetric = "rondo_outbox_bytes"
)

// patient returns options with which a busy machine changes no reply.
func patient() harness.Options {
	return harness.Options{Flags: []string{"--operation-timeout", "30s", "--busy-reply-threshold", "60s"}}
}

// onBoth runs a test on a standalone node and on three nodes.
func onBoth(t *testing.T, test func(t *testing.T, nodes []*harness.Node)) {
	t.Run("standalone", func(t *testing.T) {
		t.Parallel()
		test(t, []*harness.Node{harness.StartRondo(t, patient())})
	})
	t.Run("cluster", func(t *testing.T) {
		t.Parallel()
		test(t, harness.StartRing(t, 3, patient()).Nodes)
	})
}

func connect(t *testing.T, addr string) *stress.Client {
	c := &stress.Client{Addr: addr, Patience: harness.Patience}
	t.Cleanup(c.Close)
	return c
}

// split returns the commands of a line, which has semicolons between them.
func split(line string) (commands [][]string) {
	for command := range strings.SplitSeq(line, ";") {
		commands = append(commands, strings.Fields(command))
	}
	return commands
}

// ask sends a pipeline. It fails if any command fails.
func ask(c *stress.Client, commands ...[]string) (replies []differential.Reply, err error) {
	for i, r := range c.Pipeline(commands...) {
		reply, err := differential.Parse([]byte(r.Text))
		if err != nil || reply.Mark == '-' {
			return nil, fmt.Errorf("%.60q at %s: %s", commands[i][:min(len(commands[i]), 9)], c.Addr, r)
		}
		replies = append(replies, reply)
	}
	return replies, nil
}

// must sends a pipeline, and returns the last reply.
func must(t *testing.T, c *stress.Client, commands ...[]string) differential.Reply {
	t.Helper()
	replies, err := ask(c, commands...)
	harness.Must(t, err)
	return replies[len(replies)-1]
}

func configure(t *testing.T, n *harness.Node, settings ...string) {
	t.Helper()
	must(t, connect(t, n.Forward), append([]string{"CONFIG", "SET"}, settings...))
}

func outboxBytes(t *testing.T, nodes []*harness.Node) (sum float64) {
	t.Helper()
	for _, n := range nodes {
		page, err := n.Page("/metrics")
		harness.Must(t, err)
		_, line, _ := bytes.Cut(page, []byte(outboxMetric+`{reader="feed"} `))
		var size float64
		if _, err := fmt.Sscan(string(line), &size); err != nil {
			t.Fatalf("%s of %s: %v", outboxMetric, n, err)
		}
		sum += size
	}
	return sum
}

// awaitDelivery waits until no node has a record, so that no further copy of an event can appear.
func awaitDelivery(t *testing.T, nodes []*harness.Node) {
	t.Helper()
	harness.Until(t, harness.Patience, "empty outboxes", func() bool { return outboxBytes(t, nodes) == 0 })
}

// key is a name in a database.
type key struct{ db, name string }

// entry is an entry of the feed, or a keyspace notification.
type entry struct {
	key
	event, slots, stamp string
	value               string // the further fields, as "name=value name=value"
	stream              int
	gap                 bool // its field prev is not the id that the consumer has read before
}

// consumer reads all streams of a feed with XREAD.
type consumer struct {
	*stress.Client
	streams, cursors []string
}

func newConsumer(t *testing.T, n *harness.Node, streams int) *consumer {
	c := &consumer{Client: connect(t, n.Forward)}
	for i := range streams {
		c.streams, c.cursors = append(c.streams, "rondo:feed:"+strconv.Itoa(i)), append(c.cursors, "0-0")
	}
	return c
}

// read returns the next entries. It waits for the first entry up to a time.
func (c *consumer) read(wait time.Duration) (entries []entry, err error) {
	command := []string{"XREAD", "COUNT", "5000", "BLOCK", fmt.Sprint(wait.Milliseconds()), "STREAMS"}
	replies, err := ask(c.Client, []string{"SELECT", feedDB}, slices.Concat(command, c.streams, c.cursors))
	if err != nil {
		return nil, err
	}
	for _, stream := range replies[1].Elems {
		n := slices.Index(c.streams, stream.Elems[0].Text)
		for _, e := range stream.Elems[1].Elems {
			f, value := make(map[string]string), []string(nil)
			for pair := range slices.Chunk(e.Elems[1].Elems, 2) {
				name := pair[0].Text
				if f[name] = pair[1].Text; name == "value" || strings.HasPrefix(name, "field:") {
					value = append(value, name+"="+f[name])
				}
			}
			entries = append(entries, entry{key{f["db"], f["key"]}, f["event"], f["slots"], f["stamp"], strings.Join(value, " "), n, f["prev"] != c.cursors[n]})
			c.cursors[n] = e.Elems[0].Text
		}
	}
	return entries, nil
}

// rest returns the entries up to the end of the streams. A gap fails the test.
func (c *consumer) rest(t *testing.T) (all []entry) {
	t.Helper()
	for {
		entries, err := c.read(time.Millisecond)
		harness.Must(t, err)
		harness.Must(t, checkNoGap(entries))
		if len(entries) == 0 {
			return all
		}
		all = append(all, entries...)
	}
}

func checkNoGap(entries []entry) error {
	if i := slices.IndexFunc(entries, func(e entry) bool { return e.gap }); i >= 0 {
		return fmt.Errorf("entries are missing before %+v", entries[i])
	}
	return nil
}

// byKey returns the events of each key, with spaces between them.
func byKey(entries []entry) map[key]string {
	lists, texts := make(map[key][]string), make(map[key]string)
	for _, e := range entries {
		lists[e.key] = append(lists[e.key], e.event)
	}
	for k, events := range lists {
		texts[k] = strings.Join(events, " ")
	}
	return texts
}

// differences describes the keys whose texts differ, in sorted order.
func differences(got, want map[key]string) (lines []string) {
	for _, side := range []map[key]string{got, want} {
		for k := range side {
			if got[k] != want[k] {
				lines = append(lines, fmt.Sprintf("%.250q in database %s: got %.200q, want %.200q", k.name, k.db, got[k], want[k]))
			}
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

func checkEqual(got, want map[key]string) error {
	lines := differences(got, want)
	return harness.Unless(len(lines) == 0, "%d keys differ:\n%s", len(lines), strings.Join(lines[:min(len(lines), 40)], "\n"))
}
