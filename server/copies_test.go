package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// subscribeToAll subscribes to the channel "news", the shard channel "shard", and the keyspace events of database 1.
func (c *client) subscribeToAll() *client {
	c.do("SUBSCRIBE", "news")
	c.do("SSUBSCRIBE", "shard")
	c.do("PSUBSCRIBE", "__keyevent@1__:*")
	return c
}

// heardUntilEnd returns the last parts of the channels of all messages before the message "end".
func (c *client) heardUntilEnd() string {
	c.t.Helper()
	var heard []string
	for {
		v, err := c.read()
		if err != nil {
			c.t.Fatal(err)
		}
		channel, payload := v.Elems[len(v.Elems)-2].Str, v.Elems[len(v.Elems)-1].Str
		if payload == "end" {
			return strings.Join(heard, " ")
		}
		heard = append(heard, strings.TrimPrefix(channel, "__keyevent@1__:"))
	}
}

// wantHeard compares what subscribers have got with the channels in want, in any order.
func wantHeard(publisher *client, subscribers []*client, want string) {
	publisher.t.Helper()
	publisher.do("PUBLISH", "news", "end")
	for i, c := range subscribers {
		if got := c.heardUntilEnd(); !sameWords(got, want) {
			c.t.Errorf("subscriber %d has got %q, want %q", i, got, want)
		}
	}
}

func sameWords(a, b string) bool {
	return slices.Equal(slices.Sorted(strings.FieldsSeq(a)), slices.Sorted(strings.FieldsSeq(b)))
}

// listenAtSurvivors subscribes at each node except the primary, and selects database 1 for the client.
func (f *failover) listenAtSurvivors() (all []*client) {
	f.notifyOf("EA")
	f.c.want("OK", "SELECT", "1")
	for i, r := range f.servers {
		if i != f.primary {
			all = append(all, r.dialForward().subscribeToAll())
		}
	}
	return all
}

const publishingScript = "redis.call('incr',KEYS[1])redis.call('publish','news','x')redis.call('spublish','shard','x')return(1)"

func TestEffectsOutliveThePrimary(t *testing.T) {
	t.Parallel()
	for i, c := range []struct {
		before []exchange
		write  exchange
		heard  string
	}{
		{nil, exchange{"INCR k", ":1"}, "incrby"},
		{nil, exchange{"EVAL " + publishingScript + " 1 k", ":1"}, "incrby news shard"},
		{
			[]exchange{{"MULTI", "OK"}, {"EVAL " + publishingScript + " 1 k", "QUEUED"}, {"RPUSH {k}l a", "QUEUED"}},
			exchange{"EXEC", "[:1 :1]"}, "incrby news shard rpush",
		},
	} {
		for j, d := range transactionDeaths {
			if thinnedOut(i, j) {
				continue
			}
			runVirtual(t, fmt.Sprintf("%.4s, %s", c.write.words, d.name), func(t *testing.T) {
				f := newFailover(t, (i+j)%3)
				subscribers := f.listenAtSurvivors()
				d.setLevel(f.c)
				f.c.wantEach(c.before)
				f.diesWith(d, nil, c.write.words)
				f.c.next(c.write.reply)
				wantHeard(f.c, subscribers, c.heard)
			})
		}
	}
}

// The event of an overwrite is sent once if a replica has the first run.
func TestEventOfARepeatedOverwrite(t *testing.T) {
	eachDeath(t, func(_ *testing.T, f *failover, d death) {
		subscribers, want := f.listenAtSurvivors(), "set"
		if d.runs && d.replicas == 0 {
			want = "set set"
		}
		f.dies(d, nil, "SET k v")
		f.c.next("OK")
		wantHeard(f.c, subscribers, want)
	})
}

// The reply has left the primary, and its messages to the subscribers' nodes have not.
func TestEffectsOutliveThePrimaryAfterItsReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSettledTown(t, 3, 3)
		w.notifyOf("EA")
		c, key, subscribers := w.dial(0), w.tagAt(2), []*client{w.dial(0).subscribeToAll(), w.dial(1).subscribeToAll()}
		c.want("OK", "SELECT", "1")
		w.lose.Store(new(func(from, _ object.NodeID, m peerwire.Message) bool {
			return from == 3 && isMessage[*peerwire.Notice](m)
		}))
		c.want(":1", "EVAL", publishingScript, "1", key)
		<-time.After(time.Second)
		wantHeard(c, subscribers, "incrby news shard")

		c.want(":1", "EVAL", publishingScript, "1", key)
		synctest.Wait()
		w.kill(2, 2)
		wantHeard(c, subscribers, "incrby news shard")
	})
}

// Each node delivers one of an original and its copy.
func TestCopiesAreNotDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSettledTown(t, 3, 3)
		w.notifyOf("EA")
		c, eval := w.dial(0), "EVAL "+publishingScript+" 1 "+w.tagAt(2)
		subscribers := []*client{w.dial(0).subscribeToAll(), w.dial(1).subscribeToAll(), w.dial(2).subscribeToAll()}
		c.wantPipelined("OK; :1; :1; OK", "SELECT 1; "+eval+"; "+eval+"; SET "+w.tagAt(1)+" v")
		<-time.After(5 * time.Second)
		wantHeard(c, subscribers, "incrby news shard incrby news shard set")
	})
}

// The client's node is the primary, and does not learn that its write is committed.
func TestEventOutlivesTheBallot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSettledTown(t, 3, 3)
		c, key := w.dial(0), w.tagAt(0)
		c.wantPipelined("OK; :1", "SELECT 1; INCR "+key)
		w.notifyOf("EA")
		subscribers := []*client{w.dial(0).subscribeToAll(), w.dial(1).subscribeToAll()}
		until := time.Now().Add(cluster.DefaultTimeout * 3 / 2)
		w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
			return to == 1 && isMessage[*peerwire.Accepted](m) && time.Now().Before(until)
		}))
		c.want(":2", "INCR", key)
		wantHeard(c, subscribers, "incrby")
	})
}
