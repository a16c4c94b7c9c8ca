package cluster_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// death is how far the primary of the key k gets with a forwarded write before it dies.
type death struct {
	name     string
	runs     bool // the write is on its own disk
	replicas int  // so many other replicas get the rows
}

var deaths = []death{
	{"before the write arrives", false, 0},
	{"with the write on its disk only", true, 0},
	{"after one replica has the rows", true, 1},
	{"before it replies", true, 2},
}

// failover is a ring in which the primary of the key k dies during the next write of a client.
type failover struct {
	*servertest.Cluster
	primary int
	homes   []int              // the primary first
	c       *servertest.Client // of the node that forwards
	other   *servertest.Client // of the next primary
}

// eachDeath runs a test for each death, with a client at the next primary, at the last replica, and at a node that is no replica.
// The short form has one of these places for each death.
func eachDeath(t *testing.T, test func(t *testing.T, f *failover, d death)) {
	t.Parallel()
	for i, d := range deaths {
		for at := i % 2; at < 3; at += 2 - i%2 {
			if testing.Short() && at != []int{0, 1, 2, 2}[i] {
				continue
			}
			servertest.RunVirtual(t, fmt.Sprint(d.name, ", client at ", at), func(t *testing.T) {
				test(t, newFailover(t, at), d)
			})
		}
	}
}

func newFailover(t *testing.T, at int) *failover {
	return failoverOf(servertest.NewCluster(t, 4, 3), "k", at)
}

// failoverOf is newFailover for the slot of any key name.
func failoverOf(w *servertest.Cluster, key string, at int) *failover {
	homes, other := w.ReplicasOf(key)
	r, next := w.Servers[append(homes[1:], other)[at]], w.Servers[homes[1]]
	return &failover{Cluster: w, primary: homes[0], homes: homes, c: r.DialForward(), other: next.DialForward()}
}

// dies sends commands, and lets the primary die during the write among them. between runs before the other nodes notice.
func (f *failover) dies(d death, between func(), commands ...string) {
	homes, primary := f.homes, object.NodeID(f.primary+1)
	reached := make(chan struct{}, 16)
	lose := func(from, to object.NodeID, m peerwire.Message) bool {
		switch m := m.(type) {
		case *peerwire.Forward:
			if to == primary && m.Write && !d.runs {
				reached <- struct{}{}
				return true
			}
		case *peerwire.Write, *peerwire.Accept:
			if from == primary && servertest.RowsIn(m) > 0 {
				if to == object.NodeID(homes[2]+1) { // the last that it is sent to
					defer func() { reached <- struct{}{} }()
				}
				return d.replicas == 0 || d.replicas == 1 && to != object.NodeID(homes[2]+1)
			}
		case *peerwire.ForwardReply:
			return from == primary
		}
		return false
	}
	f.Lose.Store(&lose)
	f.diesWhen(reached, between, commands)
}

// diesWhen sends commands, and lets the primary die once it has got far enough.
func (f *failover) diesWhen(reached <-chan struct{}, between func(), commands []string) {
	for _, c := range commands {
		f.c.Send(servertest.Encode(strings.Fields(c)...))
	}
	select {
	case <-reached:
	case <-time.After(time.Minute):
		f.T.Fatal("the primary has not sent the message with which it is to die")
	}
	f.Nodes[f.primary].Stats() // waits for the step that is sending
	f.Down[f.primary].Store(true)
	if between != nil {
		between()
	}
	f.Kill(f.primary, 2)
}

// returns brings the primary back with what it has stored.
func (f *failover) returns() {
	f.Lose.Store(nil)
	f.Down[f.primary].Store(false)
	f.UpdateTopology(3)
}

func TestWeakPopOutlivesThePrimary(t *testing.T) {
	eachDeath(t, func(_ *testing.T, f *failover, d death) {
		f.c.Want("OK", "CONSISTENCY", "ONE")
		f.c.Want(":3", "AT", "ALL", "RPUSH", "k", "a", "b", "c")
		f.dies(d, nil, "BLPOP k 0")
		f.c.Next(`["k" "a"]`)
		f.returns()
		f.c.Want(`["b" "c"]`, "AT", "ALL", "LRANGE", "k", "0", "-1")
	})
}

// The pop is on the dead node's disk only, and newer elements come in front of the one that it took. That element must not vanish when the node returns.
func TestPopOnADeadDiskTakesNothing(t *testing.T) {
	t.Parallel()
	var many, scored []string
	for i := range 700 {
		many, scored = append(many, "n"), append(scored, "-"+strconv.Itoa(i+1), "n"+strconv.Itoa(i))
	}
	for _, c := range []struct {
		fill, cover, pop, reply, count, want string
	}{
		{"RPUSH k a b", "LPUSH k x", "LPOP k", `"x"`, "LRANGE k 0 -1", `["a" "b"]`},
		{"RPUSH k a b c", "RPUSH k x y", "RPOP k 2", `["y" "x"]`, "LRANGE k 0 -1", `["a" "b" "c"]`},
		{"RPUSH k a b", "LPUSH k " + strings.Join(many, " "), "BLMPOP 0 2 {k}none k LEFT", `["k" ["n"]]`, "LRANGE k -2 -1", `["a" "b"]`},
		{"RPUSH k a b", "LPUSH k x", "BLMOVE k {k}w LEFT LEFT 0", `"x"`, "LRANGE k 0 -1", `["a" "b"]`},
		{"ZADD k 1 a 2 b", "ZADD k 3 x", "BZPOPMAX k 0", `["k" "x" "3"]`, "ZRANGE k 0 -1 WITHSCORES", `["a" "1" "b" "2"]`},
		{"ZADD k 1 a 2 b", "ZADD k " + strings.Join(scored, " "), "ZPOPMIN k", `["n699" "-700"]`, "ZRANGE k -2 -1", `["a" "b"]`},
	} {
		servertest.RunVirtual(t, c.pop, func(t *testing.T) {
			f := newFailover(t, 1)
			f.c.Want("OK", "CONSISTENCY", "QUORUM/SLOPPY")
			f.c.Do(strings.Fields("AT ALL " + c.fill)...)
			f.dies(deaths[1], func() { f.other.Do(strings.Fields(c.cover)...) }, c.pop)
			f.c.Next(c.reply)
			f.returns()
			f.c.Want(c.want, strings.Fields("AT ALL "+c.count)...)
		})
	}
}

// Each reply is that of a single run, and the first run does not come back with the dead node.
func TestOverwritesOutliveThePrimary(t *testing.T) {
	eachDeath(t, func(_ *testing.T, f *failover, d death) {
		f.c.Want(":2", "AT", "ALL", "HSET", "k", "old", "1", "stays", "1")
		f.dies(d, nil, "MULTI", "HSET k new 1", "HDEL k old none", "ZADD {k}z 1 a", "EXEC")
		for _, reply := range []string{"OK", "QUEUED", "QUEUED", "QUEUED", "[:1 :1 :1]"} {
			f.c.Next(reply)
		}
		f.c.Want(":1", "HDEL", "k", "new")
		f.returns()
		f.c.Want(`["stays" "1"]`, "AT", "ALL", "HGETALL", "k")
	})
}

// RQ's worker sends these for each job, and exits at an error reply.
func TestExpiriesOutliveThePrimary(t *testing.T) {
	for _, c := range []struct{ write, left string }{{"EXPIREAT k 5000000000", ":5000000000"}, {"PERSIST k", ":-1"}} {
		t.Run(c.write, func(t *testing.T) {
			eachDeath(t, func(_ *testing.T, f *failover, d death) {
				f.c.Want(":1", "AT", "ALL", "HSET", "k", "f", "v")
				f.c.Want(":1", "AT", "ALL", "EXPIRE", "k", "1000")
				f.dies(d, nil, c.write)
				f.c.Next(":1")
				f.c.Want(c.left, "EXPIRETIME", "k")
				f.c.Want(":1", "EXPIREAT", "k", "6000000000")
				f.returns()
				f.c.Want(":6000000000", "AT", "ALL", "EXPIRETIME", "k")
			})
		})
	}
}

func TestWeakWritesKeepTheirTimeout(t *testing.T) {
	t.Parallel()
	for _, write := range []string{"INCR k", "SET k 1 NX", "RPUSH k a", "HSET k f v"} {
		servertest.RunVirtual(t, write, func(t *testing.T) {
			f := newFailover(t, 1)
			f.c.Want("OK", "CONSISTENCY", "ONE")
			f.dies(deaths[0], nil, write)
			f.c.Next("-TIMEOUT unknown, acks 0 of 1")
		})
	}
}

// Another client writes the key during the recovery. A write that a replica has got comes before that write, and any other write after it.
func TestSharedOverwritesOutliveThePrimary(t *testing.T) {
	t.Parallel()
	type result struct{ reply, between, left string }
	for i, c := range []struct {
		fill, write, between, read string
		first, second              result
	}{
		{"SET k 0", "SET k 1", "SET k 2", "GET k", result{"OK", "OK", `"2"`}, result{"OK", "OK", `"1"`}},
		{"SET k 0", "DEL k", "SET k 2", "GET k", result{":1", "OK", `"2"`}, result{":1", "OK", "nil"}},
		{"SADD k b", "SADD k a", "SADD k a", "SCARD k", result{":1", ":0", ":2"}, result{":0", ":1", ":2"}},
		{"HSET k f 0", "HSET k f 1", "HDEL k f", "HGET k f", result{":0", ":1", "nil"}, result{":1", ":1", `"1"`}},
		{"SET k 0", "EXPIREAT k 5000000000", "EXPIREAT k 6000000000", "EXPIRETIME k", result{":1", ":1", ":6000000000"}, result{":1", ":1", ":5000000000"}},
	} {
		for j, d := range deaths[i%2 : i%2+3] {
			if testing.Short() && j != i%3 {
				continue
			}
			servertest.RunVirtual(t, c.write+" "+d.name, func(t *testing.T) {
				f, want := newFailover(t, (i+j)%3), c.first
				if d.replicas == 0 {
					want = c.second
				}
				f.c.Do(strings.Fields("AT ALL " + c.fill)...)
				f.dies(d, func() { f.other.Want(want.between, strings.Fields(c.between)...) }, c.write)
				f.c.Next(want.reply)
				f.returns()
				f.c.Want(want.left, strings.Fields("AT ALL "+c.read)...)
			})
		}
	}
}

// sendWithoutReceipts sends a write, and returns when the primary has run it. No other node gets a message with its receipt.
func (f *failover) sendWithoutReceipts(words ...string) {
	f.Lose.Store(new(func(from, _ object.NodeID, m peerwire.Message) bool {
		w, ok := m.(*peerwire.Write)
		return ok && w.Receipt != nil && from == object.NodeID(f.primary+1)
	}))
	f.c.Send(servertest.Encode(words...))
	synctest.Wait()
}

// Nobody sees a SET that no follower has, so it can run again.
func TestUndecidedSetIsUnseen(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 1)
		f.sendWithoutReceipts("SET", "k", "v")
		f.Servers[f.primary].DialForward().Want("nil", "GET", "k")
		f.Kill(f.primary, 2)
		f.c.Next("OK")
		f.c.Want(`"v"`, "GET", "k")
	})
}

// The primary loses the replies to a write and to its repeat, and is never found dead.
func TestLostRepeatIsRecovered(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 1)
		var replies atomic.Int32
		lose := func(_, _ object.NodeID, m peerwire.Message) bool {
			_, reply := m.(*peerwire.ForwardReply)
			return reply && replies.Add(1) <= 2
		}
		f.Lose.Store(&lose)
		f.c.Want(":1", "SADD", "k", "a")
	})
}

// A SET is no tentative write with five replicas, and has no other recovery than that of a transaction.
func TestSetOutlivesThePrimaryOfFiveReplicas(t *testing.T) {
	t.Parallel()
	for i, d := range []lastWords{beforeArrival, entryUnsent, {name: "after all replicas have the entry", is: isEntry, replicas: 2}} {
		servertest.RunVirtual(t, d.name, func(t *testing.T) {
			w := servertest.NewCluster(t, 6, 5)
			f := failoverOf(w, "k", 2*i)
			f.diesWith(d, nil, "SET k 1")
			f.c.Next("OK")
			f.c.Want(":2", "INCR", "k")
			f.returns()
			f.c.Want(`"2"`, "AT", "ALL", "GET", "k")
		})
	}
}

// A write that no link has taken has not started, whatever the command.
func TestUnsentWriteRunsAtTheNextPrimary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 1)
		refused := make(chan struct{}, 16)
		refuse := func(to object.NodeID, m peerwire.Message) bool {
			_, forward := m.(*peerwire.Forward)
			if forward = forward && to == object.NodeID(f.primary+1); forward {
				refused <- struct{}{}
			}
			return forward
		}
		f.Refuse.Store(&refuse)
		f.c.Send(servertest.Encode("INCR", "k"))
		<-refused
		f.Kill(f.primary, 2)
		f.c.Next(":1")
	})
}

func TestCloseOnTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 1)
		for _, r := range f.Servers {
			r.Configure(func(s *server.Settings) { s.CloseOnTimeout = true })
		}
		f.dies(deaths[0], nil, "ECHO before", "AT ONE INCR k", "ECHO after")
		f.c.Next(`"before"`)
		f.c.WantEnd()
	})
}

// A node that is no replica forwards reads too. The first replica is silent, and is found dead only after the read has timed out.
func TestReadOutlivesASilentReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 2)
		f.c.Want("OK", "AT", "ALL", "SET", "k", "v")
		var forwards atomic.Int32
		lose := func(_, _ object.NodeID, m peerwire.Message) bool {
			_, forward := m.(*peerwire.Forward)
			return forward && forwards.Add(1) == 1
		}
		f.Lose.Store(&lose)
		f.c.Want(`"v"`, "GET", "k")
	})
}

// One replica is held down when a write begins. The other dies while the write reads, which ends the hold-down.
func TestWriteUsesAReplicaThatWasHeldDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		homes, _ := w.ReplicasOf("k")
		w.HeldDown.Store(uint64(homes[1] + 1))
		asked := make(chan struct{}, 16)
		lose := func(_, to object.NodeID, m peerwire.Message) bool {
			_, read := m.(*peerwire.Read)
			if read = read && to == object.NodeID(homes[2]+1) && w.HeldDown.Load() != 0; read {
				asked <- struct{}{}
			}
			return read
		}
		w.Lose.Store(&lose)
		r := w.Servers[homes[0]]
		c := r.DialForward()
		c.Send(servertest.Encode("INCR", "k"))
		<-asked
		w.HeldDown.Store(0)
		w.Kill(homes[2], 2)
		c.Next(":1")
	})
}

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
func (d lastWords) setLevel(c *servertest.Client) {
	if d.linear {
		c.Want("OK", "CONSISTENCY", "LINEAR")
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
	f.Lose.Store(&lose)
	f.diesWhen(reached, between, commands)
}

// exchange is a command and its reply.
type exchange struct{ words, reply string }

// wantEach sends commands, and compares their replies.
func wantEach(c *servertest.Client, all []exchange) {
	c.T.Helper()
	for _, e := range all {
		c.Want(e.reply, strings.Fields(e.words)...)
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
	wantEach(f.c, o.before)
	f.diesWith(d, nil, o.write.words)
	f.c.Next(o.write.reply)
	wantEach(f.c, o.after)
	f.returns()
	f.c.Want("OK", "CONSISTENCY", "ALL")
	wantEach(f.c, o.after)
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
			if servertest.ThinnedOut(i, j) {
				continue
			}
			servertest.RunVirtual(t, fmt.Sprint(c.name, ", ", d.name), func(t *testing.T) {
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
		f.Refuse.Store(&refuse)
		f.c.Want(":1", "MSETNX", "k", "1", "{k}2", "2")
	})
}

// listen subscribes to the channel "news" at the next primary. The function that it returns counts the messages so far.
func (f *failover) listen() (heard func() int) {
	r := f.Servers[f.homes[1]]
	c := r.DialForward()
	c.Want(`["subscribe" "news" :1]`, "SUBSCRIBE", "news")
	return func() (n int) {
		f.other.Do("PUBLISH", "news", "end")
		for ; ; n++ {
			if v, err := c.Read(); err != nil {
				f.T.Fatal(err)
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
		servertest.RunVirtual(t, d.name, func(t *testing.T) {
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
		f.c.Next(":0")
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
		servertest.RunVirtual(t, c.death.name, func(t *testing.T) {
			f := newFailover(t, 1)
			c.death.setLevel(f.c)
			wantEach(f.c, []exchange{{"WATCH k", "OK"}, {"MULTI", "OK"}, {"INCR k", "QUEUED"}})
			f.diesWith(c.death, func() { f.other.Want(c.other, "INCRBY", "k", "10") }, "EXEC")
			f.c.Next(c.reply)
			f.returns()
			f.c.Want(c.left, "AT", "ALL", "GET", "k")
		})
	}
}

// Another write comes in between.
func TestOverwriteOfOneSlotOutlivesThePrimary(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := failoverOf(servertest.NewClusterWithLayout(t, server.LayoutOf([]uint8{1}), 4, 3), "1", 1) // a database has the slot of its number
		f.c.Want("OK", "SELECT", "1")
		f.other.Want("OK", "SELECT", "1")
		f.diesWith(beforeArrival, func() { f.other.Want("OK", "SET", "k", "2") }, "SET k 1")
		f.c.Next("OK")
		f.c.Want(`"1"`, "GET", "k")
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
			if servertest.ThinnedOut(i, j) {
				continue
			}
			servertest.RunVirtual(t, fmt.Sprint(c.write.words, ", ", d.name), func(t *testing.T) {
				c.run(newFailover(t, (i+j)%3), d)
			})
		}
	}
}

// subscribeToAll subscribes to the channel "news", the shard channel "shard", and the keyspace events of database 1.
func subscribeToAll(c *servertest.Client) *servertest.Client {
	c.Do("SUBSCRIBE", "news")
	c.Do("SSUBSCRIBE", "shard")
	c.Do("PSUBSCRIBE", "__keyevent@1__:*")
	return c
}

// heardUntilEnd returns the last parts of the channels of all messages before the message "end".
func heardUntilEnd(c *servertest.Client) string {
	c.T.Helper()
	var heard []string
	for {
		v, err := c.Read()
		if err != nil {
			c.T.Fatal(err)
		}
		channel, payload := v.Elems[len(v.Elems)-2].Str, v.Elems[len(v.Elems)-1].Str
		if payload == "end" {
			return strings.Join(heard, " ")
		}
		heard = append(heard, strings.TrimPrefix(channel, "__keyevent@1__:"))
	}
}

// wantHeard compares what subscribers have got with the channels in want, in any order.
func wantHeard(publisher *servertest.Client, subscribers []*servertest.Client, want string) {
	publisher.T.Helper()
	<-time.After(2 * time.Second) // a subscriber's node holds the events of a key whose primary changes
	publisher.Do("PUBLISH", "news", "end")
	for i, c := range subscribers {
		if got := heardUntilEnd(c); !sameWords(got, want) {
			c.T.Errorf("subscriber %d has got %q, want %q", i, got, want)
		}
	}
}

func sameWords(a, b string) bool {
	return slices.Equal(slices.Sorted(strings.FieldsSeq(a)), slices.Sorted(strings.FieldsSeq(b)))
}

// listenAtSurvivors subscribes at each node except the primary, and selects database 1 for the client.
func (f *failover) listenAtSurvivors() (all []*servertest.Client) {
	notifyOf(f.Cluster, "EA")
	f.c.Want("OK", "SELECT", "1")
	for i, r := range f.Servers {
		if i != f.primary {
			all = append(all, subscribeToAll(r.DialForward()))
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
			if servertest.ThinnedOut(i, j) {
				continue
			}
			servertest.RunVirtual(t, fmt.Sprintf("%.4s, %s", c.write.words, d.name), func(t *testing.T) {
				f := newFailover(t, (i+j)%3)
				subscribers := f.listenAtSurvivors()
				d.setLevel(f.c)
				wantEach(f.c, c.before)
				f.diesWith(d, nil, c.write.words)
				f.c.Next(c.write.reply)
				wantHeard(f.c, subscribers, c.heard)
			})
		}
	}
}

// The event of a blind write is sent once, however far its first try has come.
func TestEventOfARepeatedOverwrite(t *testing.T) {
	eachDeath(t, func(_ *testing.T, f *failover, d death) {
		subscribers := f.listenAtSurvivors()
		f.dies(d, nil, "SET k v")
		f.c.Next("OK")
		wantHeard(f.c, subscribers, "set")
	})
}

// The reply has left the primary, and its messages to the subscribers' nodes have not.
func TestEffectsOutliveThePrimaryAfterItsReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 3, 3)
		notifyOf(w, "EA")
		c, key, subscribers := w.Dial(0), w.TagAt(2), []*servertest.Client{subscribeToAll(w.Dial(0)), subscribeToAll(w.Dial(1))}
		c.Want("OK", "SELECT", "1")
		w.Lose.Store(new(func(from, _ object.NodeID, m peerwire.Message) bool {
			return from == 3 && isMessage[*peerwire.Notice](m)
		}))
		c.Want(":1", "EVAL", publishingScript, "1", key)
		wantHeard(c, subscribers, "incrby news shard")

		c.Want(":1", "EVAL", publishingScript, "1", key)
		synctest.Wait()
		w.Kill(2, 2)
		wantHeard(c, subscribers, "incrby news shard")
	})
}

// Each node delivers one of an original and its copy.
func TestCopiesAreNotDelivered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 3, 3)
		notifyOf(w, "EA")
		c, eval := w.Dial(0), "EVAL "+publishingScript+" 1 "+w.TagAt(2)
		subscribers := []*servertest.Client{subscribeToAll(w.Dial(0)), subscribeToAll(w.Dial(1)), subscribeToAll(w.Dial(2))}
		c.WantPipelined("OK; :1; :1; OK", "SELECT 1; "+eval+"; "+eval+"; SET "+w.TagAt(1)+" v")
		<-time.After(5 * time.Second)
		wantHeard(c, subscribers, "incrby news shard incrby news shard set")
	})
}

// The client's node is the primary, and does not learn that its write is committed.
func TestEventOutlivesTheBallot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 3, 3)
		c, key := w.Dial(0), w.TagAt(0)
		c.WantPipelined("OK; :1", "SELECT 1; INCR "+key)
		notifyOf(w, "EA")
		subscribers := []*servertest.Client{subscribeToAll(w.Dial(0)), subscribeToAll(w.Dial(1))}
		until := time.Now().Add(cluster.DefaultTimeout * 3 / 2)
		w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
			return to == 1 && isMessage[*peerwire.Accepted](m) && time.Now().Before(until)
		}))
		c.Want(":2", "INCR", key)
		wantHeard(c, subscribers, "incrby")
	})
}

func TestRightsOutliveThePrimary(t *testing.T) {
	t.Parallel()
	for _, d := range deaths {
		servertest.RunVirtual(t, d.name, func(t *testing.T) {
			f := newFailover(t, 2)
			f.c.Want("OK", "ACL", "SETUSER", "app", "reset", "on", "nopass", "+@all", "~k")
			f.c.Want("OK", "AUTH", "app", "x")
			f.dies(d, nil, "EVAL redis.call('set','k','v')return(redis.pcall('set','{k}other','v')) 1 k")
			f.c.Next("-ERR The user executing the script can't access at least one of the keys mentioned in the command arguments")
			f.other.Want(`["v" nil]`, "MGET", "k", "{k}other")
		})
	}
}
