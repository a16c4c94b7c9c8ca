package cluster_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/view/ask"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// finishNode calls a hook after each Finish.
type finishNode struct {
	*cluster.Node
	hook func([]*cluster.Call)
}

func (n finishNode) Finish(calls []*cluster.Call) {
	n.Node.Finish(calls)
	n.hook(calls)
}

func afterFinish(hook func([]*cluster.Call)) func(*server.Options) {
	return func(o *server.Options) { o.Node = finishNode{o.Node.(*cluster.Node), hook} }
}

const (
	incrDeclared = "return(redis.call('incr',KEYS[1]))"
	incrComputed = "return(redis.call('incr',KEYS[1]..ARGV[1]))"
)

func isProbe(m peerwire.Message) bool {
	question, ok := m.(*peerwire.Ask)
	return ok && ask.Question(question.What) == ask.Probe
}

// While the first write of a pipeline is stuck, no other client sees a later write.
func TestPipelineDoesNotOvertake(t *testing.T) {
	for commands, seen := range map[string]string{
		"HSET record f v; LPUSH next job":                              ":0",
		"INCR record; SET next 1":                                      ":0",
		"SET record v; SET next 1 NX":                                  ":0",
		"MSET record v other v; SADD next 1":                           ":0",
		"HSET record f v; EXPIRE record 9; HSET next f v":              ":0",
		"SET record v; EVAL " + incrDeclared + " 1 next":               ":0",
		"EVAL " + incrDeclared + " 1 record; SET next 1":               ":0",
		"SET record v; MULTI; SET next 1; EXEC":                        ":0",
		"INCR record; INCR a; INCR b; INCR next":                       ":0",
		"AT ALL GET record; SET next 1":                                ":0",
		"AT LINEAR SET record v; SET next 1":                           ":0",
		"CONSISTENCY ORDER strict; SET record v; SET next 1":           ":0",
		"SET record v; SET next 1":                                     ":0",
		"CONSISTENCY ORDER normal; SET record v; SET next 1":           ":1",
		"CONSISTENCY ORDER normal; SET record v; SET next 1 NX":        ":0",
		"CONSISTENCY ORDER normal; INCR record; SET next 1":            ":0",
		"CONSISTENCY ORDER normal; AT ALL GET record; SET next 1":      ":0",
		"CONSISTENCY ORDER normal; AT LINEAR SET record v; SET next 1": ":0",
		"CONSISTENCY ORDER off; HSET record f v; LPUSH next job":       ":1",
		"CONSISTENCY ORDER off; RESET; INCR record; INCR next":         ":0",
	} {
		t.Run(commands, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := servertest.NewSettledCluster(t, 3, 3)
				names := strings.NewReplacer("record", w.TagAt(2)+"record", "next", w.TagAt(0)+"next")
				c := w.Dial(0)
				c.WantPipelined(":1; :1", names.Replace("INCR next; DEL next")) // its primary takes the lead
				// Node 3 still answers probes. Otherwise it would count as late, and another replica would run the first write.
				w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool { return to == 3 && !isProbe(m) }))
				n := c.SendAll(names.Replace(commands))
				time.Sleep(200 * time.Millisecond) // of virtual time, and less than the timeout
				w.Dial(0).Want(seen, "AT", "ONE", "EXISTS", names.Replace("next"))
				w.Lose.Store(nil)
				for range n {
					if _, err := c.Read(); err != nil {
						t.Fatal(err)
					}
				}
			})
		})
	}
}

func TestPipelineStages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var stages []int
		w := servertest.NewCluster(t, 3, 3, afterFinish(func(calls []*cluster.Call) {
			mu.Lock()
			defer mu.Unlock()
			stages = append(stages, len(calls))
		}))
		for commands, want := range map[string]string{ // how many operations are under way together
			"CONSISTENCY ORDER normal; GET a; GET b; SET c 1; SET d 1; SET e 1; GET f": "[2 3 1]",
			"CONSISTENCY ONE; SET c 1; SET d 1; SET e 1; SET g 1":                      "[4]",
			"GET u; GET v; SET c 1; SET d 1; SET e 1; GET f":                           "[1 1 1 1]", // a snapshot needs no operation
			"SET c 1; SET d 1; SET e 1; SET g 1":                                       "[1]",
			"INCR a; INCR b; RPUSH l 1; XADD s * f v; HSET h f v; EXPIRE h 99":         "[1]",
			"INCR {t}a; INCR {t}b":                                                     "[1]",
			"CONSISTENCY ONE; INCR {t}a; INCR {t}b":                                    "[1]",
			"INCR a; INCR b; AT ALL INCR c; INCR d":                                    "[1 1 1 1]",
			"CONSISTENCY LINEAR; GET a; GET b; SET a 1; SET b 1; SET c 1; SET d 1":     "[1 1 1]",
			"CONSISTENCY ORDER off; INCR a; GET b; RPUSH l 1; GET a":                   "[3 1]",
			strings.Repeat("EVAL "+incrComputed+" 1 {t} a; ", 9) + "PING":              "[1]",
		} {
			for _, c := range []*servertest.Client{w.Servers[0].DialForward(), dialAnyReplica(w.Servers[0])} {
				replies := c.Pipelined(commands)
				mu.Lock()
				if fmt.Sprint(stages) != want || strings.Contains("; "+replies, "; -") {
					t.Errorf("%s: stages %v, want %s; replies %s", commands, stages, want, replies)
				}
				stages = nil
				mu.Unlock()
			}
		}
	})
}

// Random pipelines get the same replies from a cluster as from a standalone node.
func TestPipelinesMatchAStandaloneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		forms := []string{
			"INCR A", "INCR A; INCR A", "SET A 1", "SET A 2 NX", "GETDEL A", "DEL A B", "MSET A 3 B 4", "RPUSH A x y", "LPOP A", "LTRIM A 1 -1",
			"HSET A f 1; PERSIST A", "ZADD A 1 m", "ZPOPMIN A", "XADD A 1-* f v", "RENAME A B", "LMOVE A B LEFT RIGHT", "GET A", "INCRBY A x",
			"EVAL " + incrDeclared + " 1 A", "EVAL " + incrComputed + strings.Repeat("-", 70) + " 1 A 1", "EVAL " + incrDeclared + " 2 A B",
		}
		keys := []string{"a", "a1", "b", "c", "{t}", "{t}1", "{t}2", "{t}3"}
		w, alone := servertest.NewCluster(t, 5, 3), servertest.NewServer(t)
		twin, random := alone.DialForward(), rand.New(rand.NewPCG(1, 2))
		for round := range testseed.Size(30, 12) {
			commands := []string{"CONSISTENCY ORDER " + []string{"normal", "strict", "off"}[round%3]}
			some := keys[round%2*4:]
			for range 60 {
				names := strings.NewReplacer(" A", " "+some[random.IntN(len(some))], " B", " "+some[random.IntN(len(some))])
				commands = append(commands, names.Replace(forms[random.IntN(len(forms))]))
			}
			r, all := w.Servers[round%5], strings.Join(commands, "; ")
			r.DialForward().WantPipelined(twin.Pipelined(all), all)
		}
	})
}

// A command that fails does not change the results of the commands that would share its transaction.
func TestSharedTransactionKeepsFailuresApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const greedy = "redis.call('incr',KEYS[1])return(string.rep('x',2^30))"
		const busy = "for--[[]]i=1,9000--[[]]do--[[]]redis.call('exists',KEYS[1])end;" + incrDeclared
		w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.Settings.Transactions.Keys = 4 })
		for i, r := range w.Servers {
			c := r.DialForward()
			c.Want("OK", "SELECT", strconv.Itoa(i))
			c.WantPipelined(":1; :1; :1; :1; :1; :2", "INCR p; INCR q; INCR r; INCR s; EVAL "+incrDeclared+" 1 t; INCR p")
			tooLarge := c.Pipelined("EVAL " + greedy + " 1 a")
			for _, tag := range []string{"", "{t}"} {
				names := strings.NewReplacer("@", tag)
				c.WantPipelined(":1; :1; "+tooLarge+"; :2; :2", names.Replace("INCR @a; INCR @b; EVAL "+greedy+" 1 @a; INCR @b; INCR @a"))
				c.WantPipelined(":3; :3; :4; :4; :5", names.Replace("INCR @a; EVAL "+busy+" 1 @b; INCR @a; INCR @b; INCR @b"))
			}
		}
	})
}

func TestLargeWritesShareNoTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stages atomic.Int32
		w := servertest.NewCluster(t, 3, 3, afterFinish(func([]*cluster.Call) { stages.Add(1) }))
		c := w.Servers[0].DialForward()
		for _, key := range []string{"a", "b", "c", "d"} {
			c.Want(":2", "RPUSH", key, "kept", strings.Repeat("v", 700<<10))
		}
		stages.Store(0)
		c.WantPipelined("OK; OK; OK; OK", "LTRIM a 0 0; LTRIM b 0 0; LTRIM c 0 0; LTRIM d 0 0")
		if n := stages.Load(); n < 4 {
			t.Errorf("four large trims ran in %d stages", n)
		}
		c.WantPipelined(":1; :1", "LLEN a; LLEN d")
	})
}

func TestSharedOverwritesUseTheRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		w.Servers[0].DialForward().WantPipelined(":1; :1", strings.ReplaceAll("HSET @job f v; SADD @jobs job", "@", w.TagAt(0)))
		if commits, _ := countTransactions(w); commits != 1 {
			t.Errorf("%d commits, want 1", commits)
		}
	})
}

// A write admits the rest of a MULTI or a script, but not the rest of a pipeline.
func TestSharedTransactionOverMaxmemory(t *testing.T) {
	servertest.StandaloneAndForwarded(t, func(c *servertest.Client, primary *servertest.Server, tag string) {
		c.Want(":3", "RPUSH", tag+"l", "a", "b", "c")
		exceedLimit(primary)
		script := "EVAL " + incrDeclared + " 1 " + tag + "n"
		c.WantPipelined(`"a"; `+c.Pipelined(script)+"; "+oomReply+`; "b"`, strings.ReplaceAll("LPOP @l; "+script+"; INCR @n; LPOP @l", "@", tag))
		c.Want(":0", "EXISTS", tag+"n")
	})
}

// A write that has timed out may still take effect, so the later commands of a strict pipeline must have no effect.
func TestPipelineStopsAfterTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3, afterFinish(func(calls []*cluster.Call) {
			if c := calls[0]; c.Write && string(c.Op.Reads().Keys[0].Name) == "late" {
				c.Err = &request.TimeoutError{Progress: request.Unknown}
			}
		}))
		c := w.Servers[0].DialForward()
		timeout, refused := c.Pipelined("SET late 0"), "-"+string(executor.ErrAfterTimeout)
		c.WantPipelined(timeout+"; "+refused, "SET late 0; INCR n") // the default is strict
		c.Want("OK", "CONSISTENCY", "ORDER", "NORMAL")
		c.WantPipelined(timeout+"; :1; :0; :1", "SET late 0; INCR n; PUBLISH news x; DEL n")
		c.Want("OK", "CONSISTENCY", "ORDER", "STRICT")
		for _, later := range []string{"INCR n", "PUBLISH news x", "BLPOP n 0", "FLUSHDB", "EVAL redis.call('publish','news','x') 0"} {
			c.WantPipelined(timeout+"; "+refused+"; nil", "SET late 0; "+later+"; GET n")
		}
		c.WantPipelined(timeout+"; OK; QUEUED; -EXECABORT Transaction discarded because of: "+refused[1:], "SET late 0; MULTI; INCR n; EXEC")
		c.WantPipelined(strings.Repeat(timeout+"; ", 4)+`"1"; `+refused, "INCR late; INCR a; INCR b; INCR c; GET a; INCR n")
		c.Want(":1", "INCR", "n")
		c.WantPipelined("OK; "+timeout+`; "0"; :2`, "CONSISTENCY ORDER OFF; SET late 0; GET late; INCR n")
		c.WantPrefix("-ERR the order must be", "CONSISTENCY", "ORDER", "some")
	})
}

// A follower knows of a commit before the primary, which sends the event. The client's next write must not overtake that event.
func TestEventsKeepTheOrderOfAClientsWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 3, 3)
		notifyOf(w, "E$")
		c, listener, first, second := w.Dial(0), w.Dial(0), w.TagAt(1), w.TagAt(0)
		c.WantPipelined(":1; :1", "INCR "+first+"; INCR "+second) // their primaries take the lead
		listener.Do("SUBSCRIBE", "__keyevent@0__:incrby")
		until := time.Now().Add(time.Millisecond)
		w.Lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
			_, vote := m.(*peerwire.Accepted)
			return vote && to == 2 && time.Now().Before(until)
		}))
		c.Want(":2", "INCR", first)
		c.Want(":2", "INCR", second)
		for _, key := range []string{first, second} {
			listener.Next(fmt.Sprintf(`["message" "__keyevent@0__:incrby" %q]`, key))
		}
	})
}
