package server

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// lastWords is the message of a forwarded transaction with which its primary dies.
type lastWords struct {
	name     string
	is       func(peerwire.Message) bool
	replicas int  // so many other replicas get the message
	linear   bool // with three replicas, only a transaction at LINEAR sends the message
}

func isMessage[M peerwire.Message](m peerwire.Message) bool {
	_, is := m.(M)
	return is
}

func isEntry(m peerwire.Message) bool {
	accept, is := m.(*peerwire.Accept)
	return is && len(accept.Entries) > 0
}

var (
	beforeArrival = lastWords{name: "before it arrives", is: isMessage[*peerwire.Forward]}
	entryUnsent   = lastWords{name: "with the entry on its disk only", is: isEntry}
	rowsUnsent    = lastWords{name: "with the rows on its disk only", is: isMessage[*peerwire.Write], linear: true}

	transactionDeaths = []lastWords{
		beforeArrival,
		{name: "while it reads", is: isMessage[*peerwire.Read]},
		entryUnsent,
		{name: "after one replica has the entry", is: isEntry, replicas: 1},
		{name: "after all replicas have the entry", is: isEntry, replicas: 2},
		rowsUnsent,
		{name: "after one replica has the rows", is: isMessage[*peerwire.Write], replicas: 1, linear: true},
		{name: "after all replicas have the rows", is: isMessage[*peerwire.Write], replicas: 2, linear: true},
	}
)

// setLevel lets the client's transactions send the last words.
func (d lastWords) setLevel(c *client) {
	if d.linear {
		c.want("OK", "CONSISTENCY", "LINEAR")
	}
}

// diesWith is dies for a transaction. The primary hears nothing after its last words, and its reply never arrives.
func (f *failover) diesWith(d lastWords, between func(), commands ...string) {
	primary, last := object.NodeID(f.primary+1), object.NodeID(f.homes[2]+1)
	reached := make(chan struct{}, 1)
	var deaf atomic.Bool
	lose := func(from, to object.NodeID, m peerwire.Message) bool {
		if from != primary && to != primary || !d.is(m) {
			return to == primary && deaf.Load() || from == primary && isMessage[*peerwire.ForwardReply](m)
		}
		deaf.Store(true)
		if d.replicas == 0 || to == last {
			select {
			case reached <- struct{}{}:
			default:
			}
		}
		return d.replicas == 0 || d.replicas == 1 && to != last
	}
	f.lose.Store(&lose)
	f.diesWhen(reached, between, commands)
}

// exchange is a command and its reply.
type exchange struct{ words, reply string }

// wantEach sends commands, and compares their replies.
func (c *client) wantEach(all []exchange) {
	c.t.Helper()
	for _, e := range all {
		c.want(e.reply, strings.Fields(e.words)...)
	}
}

// once is a write that a second run would change, either in its reply or in what it leaves.
type once struct {
	before []exchange
	write  exchange
	after  []exchange // checked while the primary is dead, and at ALL when it is back
}

func (o once) run(f *failover, d lastWords) {
	d.setLevel(f.c)
	f.c.wantEach(o.before)
	f.diesWith(d, nil, o.write.words)
	f.c.next(o.write.reply)
	f.c.wantEach(o.after)
	f.returns()
	f.c.want("OK", "CONSISTENCY", "ALL")
	f.c.wantEach(o.after)
}

// Each case meets each death, or every other death in the short form. The place of the client changes from one death to the next.
func TestTransactionsOutliveThePrimary(t *testing.T) {
	t.Parallel()
	counted := []exchange{{"GET k", `"1"`}, {"LRANGE {k}l 0 -1", `["a"]`}}
	multi := []exchange{{"MULTI", "OK"}, {"INCR k", "QUEUED"}, {"RPUSH {k}l a", "QUEUED"}}
	for i, c := range []struct {
		name string
		once
	}{
		{"MULTI", once{multi, exchange{"EXEC", "[:1 :1]"}, counted}},
		{"WATCH", once{append([]exchange{{"WATCH k", "OK"}}, multi...), exchange{"EXEC", "[:1 :1]"}, counted}},
		{"MSETNX", once{nil, exchange{"MSETNX k 1 {k}2 2", ":1"}, []exchange{{"MGET k {k}2", `["1" "2"]`}}}},
		{"BLMOVE", once{
			[]exchange{{"AT ALL RPUSH k a b", ":2"}}, exchange{"BLMOVE k {k}l LEFT LEFT 0", `"a"`},
			[]exchange{{"LRANGE k 0 -1", `["b"]`}, {"LRANGE {k}l 0 -1", `["a"]`}},
		}},
	} {
		for j, d := range transactionDeaths {
			if thinnedOut(i, j) {
				continue
			}
			runVirtual(t, fmt.Sprint(c.name, ", ", d.name), func(t *testing.T) {
				c.run(newFailover(t, (i+j)%3), d)
			})
		}
	}
}

// Each of the first two tries uses up a whole timeout without starting. Any other write would give up then.
func TestUnstartedTransactionGetsMoreTries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 1)
		var forwards atomic.Int32
		refuse := func(_ object.NodeID, m peerwire.Message) bool {
			return isMessage[*peerwire.Forward](m) && forwards.Add(1) <= 2
		}
		f.refuse.Store(&refuse)
		f.c.want(":1", "MSETNX", "k", "1", "{k}2", "2")
	})
}

// listen subscribes to the channel "news" at the next primary. The function that it returns counts the messages so far.
func (f *failover) listen() (heard func() int) {
	r := f.servers[f.homes[1]]
	c := r.dialForward()
	c.want(`["subscribe" "news" :1]`, "SUBSCRIBE", "news")
	return func() (n int) {
		f.other.do("PUBLISH", "news", "end")
		for ; ; n++ {
			if v, err := c.read(); err != nil {
				f.t.Fatal(err)
			} else if v.Elems[2].Str == "end" {
				return n
			}
		}
	}
}

func TestScriptsOutliveThePrimary(t *testing.T) {
	t.Parallel()
	const script = "redis.call('publish','news','x')return{redis.call('incr',KEYS[1]),redis.call('rpush','{k}l','a')}"
	for i, d := range transactionDeaths {
		runVirtual(t, d.name, func(t *testing.T) {
			f := newFailover(t, i%3)
			heard := f.listen()
			once{nil, exchange{"EVAL " + script + " 1 k", "[:1 :1]"}, []exchange{{"GET k", `"1"`}, {"LLEN {k}l", ":1"}}}.run(f, d)
			if n := heard(); n != 1 {
				t.Errorf("the message was published %d times", n)
			}
		})
	}
}

// The script changes no row, but a second run would show.
func TestScriptThatOnlyPublishesRunsOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 1)
		heard := f.listen()
		f.diesWith(lastWords{is: isMessage[*peerwire.ForwardReply]}, nil, "EVAL redis.call('publish','news','x')return(redis.call('exists',KEYS[1])) 1 k")
		f.c.next(":0")
		if n := heard(); n != 1 {
			t.Errorf("the message was published %d times", n)
		}
	})
}

// Another client writes the watched key just after the primary's death. That aborts the transaction, unless it is committed.
func TestWatchOutlivesThePrimary(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		death              lastWords
		other, reply, left string
	}{
		{beforeArrival, ":10", "nilarray", `"10"`},
		{entryUnsent, ":10", "nilarray", `"10"`},
		{rowsUnsent, ":11", "[:1]", `"11"`},
	} {
		runVirtual(t, c.death.name, func(t *testing.T) {
			f := newFailover(t, 1)
			c.death.setLevel(f.c)
			f.c.wantEach([]exchange{{"WATCH k", "OK"}, {"MULTI", "OK"}, {"INCR k", "QUEUED"}})
			f.diesWith(c.death, func() { f.other.want(c.other, "INCRBY", "k", "10") }, "EXEC")
			f.c.next(c.reply)
			f.returns()
			f.c.want(c.left, "AT", "ALL", "GET", "k")
		})
	}
}

// In an ordinary database the SET would get TIMEOUT, because another write comes in between.
func TestOverwriteOfOneSlotOutlivesThePrimary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := failoverOf(newTownBy(t, LayoutOf([]uint8{1}), 4, 3), "1", 1) // a database has the slot of its number
		f.c.want("OK", "SELECT", "1")
		f.other.want("OK", "SELECT", "1")
		f.diesWith(beforeArrival, func() { f.other.want("OK", "SET", "k", "2") }, "SET k 1")
		f.c.next("OK")
		f.c.want(`"1"`, "GET", "k")
	})
}

func TestUnrepeatableWritesOutliveThePrimary(t *testing.T) {
	t.Parallel()
	filled := []exchange{{"AT ALL RPUSH k a a b", ":3"}}
	for i, c := range []once{
		{nil, exchange{"HINCRBY k f 2", ":2"}, []exchange{{"HGET k f", `"2"`}}},
		{nil, exchange{"INCR k", ":1"}, []exchange{{"GET k", `"1"`}}},
		{filled, exchange{"LPUSH k c", ":4"}, []exchange{{"LLEN k", ":4"}}},
		{nil, exchange{"SET k 1 NX", "OK"}, []exchange{{"GET k", `"1"`}}},
		{filled, exchange{"LREM k 1 a", ":1"}, []exchange{{"LRANGE k 0 -1", `["a" "b"]`}}},
		{filled, exchange{"BLPOP k 0", `["k" "a"]`}, []exchange{{"LRANGE k 0 -1", `["a" "b"]`}}},
		{filled, exchange{"EXPIRE k 1000 NX", ":1"}, nil},
		{nil, exchange{"XADD k 1-1 f v", `"1-1"`}, []exchange{{"XLEN k", ":1"}}},
	} {
		for j, d := range []lastWords{entryUnsent, rowsUnsent} {
			if thinnedOut(i, j) {
				continue
			}
			runVirtual(t, fmt.Sprint(c.write.words, ", ", d.name), func(t *testing.T) {
				c.run(newFailover(t, (i+j)%3), d)
			})
		}
	}
}
