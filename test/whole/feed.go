package whole

import (
	"math"
	"slices"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/ledger"
)

const (
	feedDB, feedPrefix, feedStream = "1", "fed:", "rondo:feed:0"
	// feedLag is the lag from which a cluster is no longer healthy.
	feedLag = 15 * time.Second
)

// FeedSettings returns the settings that Feed needs.
func FeedSettings() Settings { return Settings{"feed.db": feedDB, "feed.prefixes": feedPrefix} }

// Feed is a workload of a writer of new keys, and a consumer of the change feed. It checks that each acknowledged write has an entry, that
// no refused write has one, and that each entry names the previous entry.
func Feed(l *Load) {
	f := &feed{load: l, writes: ledger.Items{Key: "the feed"}, last: "0-0"}
	l.Repeat("fed", 400*time.Millisecond, f.write)
	l.Repeat("consumer", 400*time.Millisecond, f.consume)
	l.AtEnd(func(c *Client) {
		l.Await("the entries of all writes", feedLag, func() error {
			f.consume(c)
			return f.writes.Judge(f.seen, ledger.Slack{Repeats: true})
		})
	})
}

type feed struct {
	load   *Load
	writes ledger.Items

	// Only the consumer uses these fields.
	last     string // the id of an entry
	seen     []int
	due      []int // the writes that were acknowledged and had no entry at dueSince
	dueSince time.Time
}

func (f *feed) write(c *Client) ledger.Outcome {
	write := f.writes.Send()
	_, outcome := c.Do("SET", feedPrefix+Text(write), "value")
	f.writes.End(write, outcome)
	return outcome
}

func (f *feed) consume(c *Client) ledger.Outcome {
	if c.conn == nil {
		if _, outcome := c.Do("SELECT", feedDB); outcome != ledger.OK {
			return outcome
		}
	}
	began := time.Now()
	reply, outcome := c.Do("XREAD", "BLOCK", 1000, "STREAMS", feedStream, f.last)
	if streams, ok := reply.([]any); ok {
		for _, entry := range streams[0].([]any)[1].([]any) {
			fields, err := redis.StringMap(entry.([]any)[1], nil)
			f.load.Check(err)
			f.take(Text(entry.([]any)[0]), fields)
		}
		f.load.Check(f.writes.Judge(f.seen, ledger.Slack{Repeats: true, Missing: math.MaxInt}))
	}
	if outcome == ledger.OK && f.load.calmSince(began) && began.Sub(f.dueSince) > feedLag {
		f.judgeLag()
	}
	return outcome
}

// judgeLag checks that the due writes have their entries, and notes the next due writes. REQUIRES: the consumer has read the whole stream.
func (f *feed) judgeLag() {
	missing := f.writes.Missing(f.seen)
	if late := slices.DeleteFunc(f.due, func(write int) bool { return !slices.Contains(missing, write) }); len(late) > 0 {
		f.load.Failf("the feed of a healthy cluster lacks the writes %v after %s", late, time.Since(f.dueSince))
	}
	f.due, f.dueSince = missing, time.Now()
}

func (f *feed) take(id string, fields map[string]string) {
	if fields["prev"] != f.last {
		f.load.Failf("the feed's entry %s follows %s, and has the fields %v", id, f.last, fields)
	}
	f.last = id
	if write, ok := strings.CutPrefix(fields["key"], feedPrefix); ok {
		f.seen = append(f.seen, Number([]byte(write)))
	}
}
