package server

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
	"github.com/rondokv/rondo/cluster/dynamo"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/server/internal/executor"
)

// sendAll sends commands, which are separated by "; ", in one write. It returns their number.
func (c *client) sendAll(commands string) (n int) {
	var in []byte
	for line := range strings.SplitSeq(commands, "; ") {
		in, n = append(in, encode(strings.Fields(line)...)...), n+1
	}
	c.send(in)
	return n
}

// pipelined is sendAll, and returns the replies in the same form.
func (c *client) pipelined(commands string) string {
	c.t.Helper()
	return c.nextReplies(c.sendAll(commands))
}

func (c *client) nextReplies(n int) string {
	c.t.Helper()
	replies := make([]string, n)
	for i := range replies {
		v, err := c.read()
		if err != nil {
			c.t.Fatal(err)
		}
		replies[i] = show(v)
	}
	return strings.Join(replies, "; ")
}

func (c *client) wantPipelined(want, commands string) {
	c.t.Helper()
	if got := c.pipelined(commands); got != want {
		c.t.Errorf("%s\n got: %s\nwant: %s", commands, got, want)
	}
}

// finishNode calls a hook after each Finish.
type finishNode struct {
	*cluster.Node
	hook func([]*cluster.Call)
}

func (n finishNode) Finish(calls []*cluster.Call) {
	n.Node.Finish(calls)
	n.hook(calls)
}

func afterFinish(hook func([]*cluster.Call)) func(*Options) {
	return func(o *Options) { o.Node = finishNode{o.Node.(*cluster.Node), hook} }
}

const (
	incrDeclared = "return(redis.call('incr',KEYS[1]))"
	incrComputed = "return(redis.call('incr',KEYS[1]..ARGV[1]))"
)

// While the first write of a pipeline is stuck, no other client sees a later write.
func TestPipelineDoesNotOvertake(t *testing.T) {
	for commands, seen := range map[string]string{
		"HSET record f v; LPUSH next job":                        ":0",
		"INCR record; SET next 1":                                ":0",
		"SET record v; SET next 1 NX":                            ":0",
		"MSET record v other v; SADD next 1":                     ":0",
		"HSET record f v; EXPIRE record 9; HSET next f v":        ":0",
		"SET record v; EVAL " + incrDeclared + " 1 next":         ":0",
		"EVAL " + incrDeclared + " 1 record; SET next 1":         ":0",
		"SET record v; MULTI; SET next 1; EXEC":                  ":0",
		"INCR record; INCR a; INCR b; INCR next":                 ":0",
		"AT ALL GET record; SET next 1":                          ":0",
		"AT LINEAR SET record v; SET next 1":                     ":0",
		"CONSISTENCY ORDER strict; SET record v; SET next 1":     ":0",
		"SET record v; SET next 1":                               ":1",
		"CONSISTENCY ORDER off; HSET record f v; LPUSH next job": ":1",
		"CONSISTENCY ORDER off; RESET; INCR record; INCR next":   ":0",
	} {
		t.Run(commands, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSettledTown(t, 3, 3)
				names := strings.NewReplacer("record", w.tagAt(2)+"record", "next", w.tagAt(0)+"next")
				c := w.dial(0)
				c.wantPipelined(":1; :1", names.Replace("INCR next; DEL next")) // its primary takes the lead
				w.lose.Store(new(func(_, to object.NodeID, _ peerwire.Message) bool { return to == 3 }))
				n := c.sendAll(names.Replace(commands))
				time.Sleep(200 * time.Millisecond) // of virtual time, and less than the timeout
				w.dial(0).want(seen, "AT", "ONE", "EXISTS", names.Replace("next"))
				w.lose.Store(nil)
				for range n {
					if _, err := c.read(); err != nil {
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
		w := newTown(t, 3, 3, afterFinish(func(calls []*cluster.Call) {
			mu.Lock()
			defer mu.Unlock()
			stages = append(stages, len(calls))
		}))
		for commands, want := range map[string]string{ // how many operations are under way together
			"GET a; GET b; SET c 1; SET d 1; SET e 1; GET f":                   "[2 3 1]",
			"INCR a; INCR b; RPUSH l 1; XADD s * f v; HSET h f v; EXPIRE h 99": "[1]",
			"INCR {t}a; INCR {t}b":                                                 "[1]",
			"CONSISTENCY ONE; INCR {t}a; INCR {t}b":                                "[1]",
			"INCR a; INCR b; AT ALL INCR c; INCR d":                                "[1 1 1 1]",
			"CONSISTENCY LINEAR; GET a; GET b; SET a 1; SET b 1; SET c 1; SET d 1": "[1 1 1]",
			"CONSISTENCY ORDER off; INCR a; GET b; RPUSH l 1; GET a":               "[3 1]",
			strings.Repeat("EVAL "+incrComputed+" 1 {t} a; ", 9) + "PING":          "[1]",
		} {
			for _, port := range []string{w.servers[0].forward, w.servers[0].cluster} {
				replies := w.servers[0].dial(port).pipelined(commands)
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
		w, alone := newTown(t, 5, 3), newRig(t)
		twin, random := alone.dialForward(), rand.New(rand.NewPCG(1, 2))
		for round := range testseed.Size(30, 12) {
			commands := []string{"CONSISTENCY ORDER " + []string{"normal", "strict", "off"}[round%3]}
			some := keys[round%2*4:]
			for range 60 {
				names := strings.NewReplacer(" A", " "+some[random.IntN(len(some))], " B", " "+some[random.IntN(len(some))])
				commands = append(commands, names.Replace(forms[random.IntN(len(forms))]))
			}
			r, all := w.servers[round%5], strings.Join(commands, "; ")
			r.dialForward().wantPipelined(twin.pipelined(all), all)
		}
	})
}

// A command that fails does not change the results of the commands that would share its transaction.
func TestSharedTransactionKeepsFailuresApart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const greedy = "redis.call('incr',KEYS[1])return(string.rep('x',2^30))"
		const busy = "for--[[]]i=1,9000--[[]]do--[[]]redis.call('exists',KEYS[1])end;" + incrDeclared
		w := newTown(t, 3, 3, func(o *Options) { o.Settings.Transactions.Keys = 4 })
		for i, r := range w.servers {
			c := r.dialForward()
			c.want("OK", "SELECT", strconv.Itoa(i))
			c.wantPipelined(":1; :1; :1; :1; :1; :2", "INCR p; INCR q; INCR r; INCR s; EVAL "+incrDeclared+" 1 t; INCR p")
			tooLarge := c.pipelined("EVAL " + greedy + " 1 a")
			for _, tag := range []string{"", "{t}"} {
				names := strings.NewReplacer("@", tag)
				c.wantPipelined(":1; :1; "+tooLarge+"; :2; :2", names.Replace("INCR @a; INCR @b; EVAL "+greedy+" 1 @a; INCR @b; INCR @a"))
				c.wantPipelined(":3; :3; :4; :4; :5", names.Replace("INCR @a; EVAL "+busy+" 1 @b; INCR @a; INCR @b; INCR @b"))
			}
		}
	})
}

func TestLargeWritesShareNoTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stages atomic.Int32
		w := newTown(t, 3, 3, afterFinish(func([]*cluster.Call) { stages.Add(1) }))
		c := w.servers[0].dialForward()
		for _, key := range []string{"a", "b", "c", "d"} {
			c.want(":2", "RPUSH", key, "kept", strings.Repeat("v", 700<<10))
		}
		stages.Store(0)
		c.wantPipelined("OK; OK; OK; OK", "LTRIM a 0 0; LTRIM b 0 0; LTRIM c 0 0; LTRIM d 0 0")
		if n := stages.Load(); n < 4 {
			t.Errorf("four large trims ran in %d stages", n)
		}
		c.wantPipelined(":1; :1", "LLEN a; LLEN d")
	})
}

func TestSharedOverwritesUseTheRegister(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		w.servers[0].dialForward().wantPipelined(":1; :1", strings.ReplaceAll("HSET @job f v; SADD @jobs job", "@", w.tagAt(0)))
		if commits, _ := w.transactions(); commits != 1 {
			t.Errorf("%d commits, want 1", commits)
		}
	})
}

// A write admits the rest of a MULTI or a script, but not the rest of a pipeline.
func TestSharedTransactionOverMaxmemory(t *testing.T) {
	hereAndElsewhere(t, func(c *client, primary *rig, tag string) {
		c.want(":3", "RPUSH", tag+"l", "a", "b", "c")
		primary.exceedLimit()
		script := "EVAL " + incrDeclared + " 1 " + tag + "n"
		c.wantPipelined(`"a"; `+c.pipelined(script)+"; "+oomReply+`; "b"`, strings.ReplaceAll("LPOP @l; "+script+"; INCR @n; LPOP @l", "@", tag))
		c.want(":0", "EXISTS", tag+"n")
	})
}

func TestSharedScriptsAreTracked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		r, tag := w.servers[0], w.tagAt(0)
		c, read := r.dialForward(), "EVAL return(redis.call('get',KEYS[1]..'k')) 1 "+tag
		c.do("HELLO", "3")
		keys := c.invalidations("CLIENT TRACKING ON|" + read + "|" + read)
		keys = append(keys, c.invalidations("SET "+tag+"k v")...)
		if len(keys) != 1 || keys[0] != tag+"k" {
			t.Errorf("invalidated %q, want only the key that the scripts have read", keys)
		}
	})
}

// A write that has timed out may still take effect, so the later commands of a strict pipeline must have no effect.
func TestPipelineStopsAfterTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3, afterFinish(func(calls []*cluster.Call) {
			if c := calls[0]; c.Write && string(c.Op.Reads().Keys[0].Name) == "late" {
				c.Err = &cluster.TimeoutError{Progress: dynamo.Unknown}
			}
		}))
		c := w.servers[0].dialForward()
		timeout, refused := c.pipelined("SET late 0"), "-"+string(executor.ErrAfterTimeout)
		c.wantPipelined(timeout+"; :1; :0; :1", "SET late 0; INCR n; PUBLISH news x; DEL n")
		c.want("OK", "CONSISTENCY", "ORDER", "STRICT")
		for _, later := range []string{"INCR n", "PUBLISH news x", "BLPOP n 0", "FLUSHDB", "EVAL redis.call('publish','news','x') 0"} {
			c.wantPipelined(timeout+"; "+refused+"; nil", "SET late 0; "+later+"; GET n")
		}
		c.wantPipelined(timeout+"; OK; QUEUED; -EXECABORT Transaction discarded because of: "+refused[1:], "SET late 0; MULTI; INCR n; EXEC")
		c.wantPipelined(strings.Repeat(timeout+"; ", 4)+`"1"; `+refused, "INCR late; INCR a; INCR b; INCR c; GET a; INCR n")
		c.want(":1", "INCR", "n")
		c.wantPipelined("OK; "+timeout+`; "0"; :2`, "CONSISTENCY ORDER OFF; SET late 0; GET late; INCR n")
		c.wantPrefix("-ERR the order must be", "CONSISTENCY", "ORDER", "some")
	})
}
