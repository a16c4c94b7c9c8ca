package server

import (
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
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
	*town
	primary int
	homes   []int   // the primary first
	c       *client // of the node that forwards
	other   *client // of the next primary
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
			runVirtual(t, fmt.Sprint(d.name, ", client at ", at), func(t *testing.T) {
				test(t, newFailover(t, at), d)
			})
		}
	}
}

func newFailover(t *testing.T, at int) *failover {
	return failoverOf(newTown(t, 4, 3), "k", at)
}

// failoverOf is newFailover for the slot of any key name.
func failoverOf(w *town, key string, at int) *failover {
	homes, other := w.replicasOf(key)
	r, next := w.servers[append(homes[1:], other)[at]], w.servers[homes[1]]
	return &failover{town: w, primary: homes[0], homes: homes, c: r.dialForward(), other: next.dialForward()}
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
			if from == primary && rowsIn(m) > 0 {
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
	f.lose.Store(&lose)
	f.diesWhen(reached, between, commands)
}

// diesWhen sends commands, and lets the primary die once it has got far enough.
func (f *failover) diesWhen(reached <-chan struct{}, between func(), commands []string) {
	for _, c := range commands {
		f.c.send(encode(strings.Fields(c)...))
	}
	select {
	case <-reached:
	case <-time.After(time.Minute):
		f.t.Fatal("the primary has not sent the message with which it is to die")
	}
	f.nodes[f.primary].Stats() // waits for the step that is sending
	f.down[f.primary].Store(true)
	if between != nil {
		between()
	}
	f.kill(f.primary, 2)
}

// returns brings the primary back with what it has stored.
func (f *failover) returns() {
	f.lose.Store(nil)
	f.down[f.primary].Store(false)
	f.redraw(3)
}

// withoutRegister sets plain-transactions on all nodes.
func (w *town) withoutRegister() {
	for _, r := range w.servers {
		r.configure(func(s *Settings) { s.PlainTransactions = true })
	}
}

func TestPopOutlivesThePrimaryWithPlainTransactions(t *testing.T) {
	eachDeath(t, func(_ *testing.T, f *failover, d death) {
		f.withoutRegister()
		f.c.want(":3", "AT", "ALL", "RPUSH", "k", "a", "b", "c")
		f.dies(d, nil, "BLPOP k 0")
		f.c.next(`["k" "a"]`)
		f.returns()
		f.c.want(`["b" "c"]`, "AT", "ALL", "LRANGE", "k", "0", "-1")
	})
}

func TestPlainTransactionsLeavePopsInTheRegister(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		w.withoutRegister()
		c, tag := w.servers[0].dialForward(), w.tagAt(0)
		for commands, want := range map[string]bool{
			"RPUSH @l a; INCR @n":                     false,
			"RPOPLPUSH @l @m":                         true,
			"INCR @n; LPOP @l":                        true,
			"MULTI; LPOP @l; EXEC":                    true,
			"EVAL " + incrDeclared + " 1 @n; LPOP @l": true,
		} {
			c.do("RPUSH", tag+"l", "a")
			before, _ := w.transactions()
			c.pipelined(strings.ReplaceAll(commands, "@", tag))
			if after, _ := w.transactions(); after > before != want {
				t.Errorf("%s: %d commits", commands, after-before)
			}
		}
	})
}

func TestWeakPopOutlivesThePrimary(t *testing.T) {
	eachDeath(t, func(_ *testing.T, f *failover, d death) {
		f.c.want("OK", "CONSISTENCY", "ONE")
		f.c.want(":3", "AT", "ALL", "RPUSH", "k", "a", "b", "c")
		f.dies(d, nil, "BLPOP k 0")
		f.c.next(`["k" "a"]`)
		f.returns()
		f.c.want(`["b" "c"]`, "AT", "ALL", "LRANGE", "k", "0", "-1")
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
		runVirtual(t, c.pop, func(t *testing.T) {
			f := newFailover(t, 1)
			f.c.want("OK", "CONSISTENCY", "QUORUM/SLOPPY")
			f.c.do(strings.Fields("AT ALL " + c.fill)...)
			f.dies(deaths[1], func() { f.other.do(strings.Fields(c.cover)...) }, c.pop)
			f.c.next(c.reply)
			f.returns()
			f.c.want(c.want, strings.Fields("AT ALL "+c.count)...)
		})
	}
}

// Each reply is that of a single run, and the first run does not come back with the dead node.
func TestOverwritesOutliveThePrimary(t *testing.T) {
	eachDeath(t, func(_ *testing.T, f *failover, d death) {
		f.withoutRegister()
		f.c.want(":2", "AT", "ALL", "HSET", "k", "old", "1", "stays", "1")
		f.dies(d, nil, "MULTI", "HSET k new 1", "HDEL k old none", "ZADD {k}z 1 a", "EXEC")
		for _, reply := range []string{"OK", "QUEUED", "QUEUED", "QUEUED", "[:1 :1 :1]"} {
			f.c.next(reply)
		}
		f.c.want(":1", "HDEL", "k", "new")
		f.returns()
		f.c.want(`["stays" "1"]`, "AT", "ALL", "HGETALL", "k")
	})
}

// RQ's worker sends these for each job, and exits at an error reply.
func TestExpiriesOutliveThePrimary(t *testing.T) {
	for _, c := range []struct{ write, left string }{{"EXPIREAT k 5000000000", ":5000000000"}, {"PERSIST k", ":-1"}} {
		t.Run(c.write, func(t *testing.T) {
			eachDeath(t, func(_ *testing.T, f *failover, d death) {
				f.c.want(":1", "AT", "ALL", "HSET", "k", "f", "v")
				f.c.want(":1", "AT", "ALL", "EXPIRE", "k", "1000")
				f.dies(d, nil, c.write)
				f.c.next(":1")
				f.c.want(c.left, "EXPIRETIME", "k")
				f.c.want(":1", "EXPIREAT", "k", "6000000000")
				f.returns()
				f.c.want(":6000000000", "AT", "ALL", "EXPIRETIME", "k")
			})
		})
	}
}

func TestWritesThatKeepTheirTimeout(t *testing.T) {
	t.Parallel()
	for _, write := range []string{"INCR k", "SET k 1 NX", "RPUSH k a"} {
		runVirtual(t, write, func(t *testing.T) {
			f := newFailover(t, 1)
			f.withoutRegister()
			f.dies(deaths[0], nil, write)
			f.c.next("-TIMEOUT unknown, acks 0 of 1")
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
			runVirtual(t, c.write+" "+d.name, func(t *testing.T) {
				f, want := newFailover(t, (i+j)%3), c.first
				if d.replicas == 0 {
					want = c.second
				}
				f.c.do(strings.Fields("AT ALL " + c.fill)...)
				f.dies(d, func() { f.other.want(want.between, strings.Fields(c.between)...) }, c.write)
				f.c.next(want.reply)
				f.returns()
				f.c.want(want.left, strings.Fields("AT ALL "+c.read)...)
			})
		}
	}
}

// The receipt is lost, but a client of the primary sees the value and deletes it. A repeat would bring the value back.
func TestSeenOverwriteIsNotRepeated(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f, reached := newFailover(t, 1), make(chan struct{}, 16)
		lose := func(_, _ object.NodeID, m peerwire.Message) bool {
			w, ok := m.(*peerwire.Write)
			if ok = ok && w.Receipt != nil; ok {
				reached <- struct{}{}
			}
			return ok
		}
		f.lose.Store(&lose)
		f.c.send(encode("SET", "k", "v"))
		<-reached
		r := f.servers[f.primary]
		r.dialForward().want(":1", "DEL", "k")
		f.kill(f.primary, 2)
		f.c.next("-TIMEOUT unknown, acks 0 of 1")
		f.c.want("nil", "GET", "k")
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
		f.lose.Store(&lose)
		f.c.want(":1", "SADD", "k", "a")
	})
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
		f.refuse.Store(&refuse)
		f.c.send(encode("INCR", "k"))
		<-refused
		f.kill(f.primary, 2)
		f.c.next(":1")
	})
}

func TestCloseOnTimeout(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 1)
		for _, r := range f.servers {
			r.configure(func(s *Settings) { s.CloseOnTimeout = true })
		}
		f.dies(deaths[0], nil, "ECHO before", "AT ONE INCR k", "ECHO after")
		f.c.next(`"before"`)
		f.c.wantEnd()
	})
}

// A node that is no replica forwards reads too. The first replica is silent, and is found dead only after the read has timed out.
func TestReadOutlivesASilentReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := newFailover(t, 2)
		f.c.want("OK", "AT", "ALL", "SET", "k", "v")
		var forwards atomic.Int32
		lose := func(_, _ object.NodeID, m peerwire.Message) bool {
			_, forward := m.(*peerwire.Forward)
			return forward && forwards.Add(1) == 1
		}
		f.lose.Store(&lose)
		f.c.want(`"v"`, "GET", "k")
	})
}

// One replica is held down when a write begins. The other dies while the write reads, which ends the hold-down.
func TestWriteUsesAReplicaThatWasHeldDown(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		homes, _ := w.replicasOf("k")
		w.held.Store(uint64(homes[1] + 1))
		asked := make(chan struct{}, 16)
		lose := func(_, to object.NodeID, m peerwire.Message) bool {
			_, read := m.(*peerwire.Read)
			if read = read && to == object.NodeID(homes[2]+1) && w.held.Load() != 0; read {
				asked <- struct{}{}
			}
			return read
		}
		w.lose.Store(&lose)
		r := w.servers[homes[0]]
		c := r.dialForward()
		c.send(encode("INCR", "k"))
		<-asked
		w.held.Store(0)
		w.kill(homes[2], 2)
		c.next(":1")
	})
}
