package cluster_test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/multiread"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// slowSurveyor reads the keys of a snapshot one at a time, the last key first. It calls a hook after each key.
type slowSurveyor struct {
	*cluster.Node
	hook *atomic.Pointer[func()]
}

// slowSnapshot has a snapshot for each key. Each part must have one key.
type slowSnapshot struct {
	keys []cluster.Snapshot
	hook *atomic.Pointer[func()]
}

func (n slowSurveyor) Snapshot(keys []object.KeyRef, slotOf func(object.KeyRef) object.Slot, level quorum.Level) cluster.Snapshot {
	s := slowSnapshot{make([]cluster.Snapshot, len(keys)), n.hook}
	for i := range slices.Backward(keys) {
		s.keys[i] = n.Node.Snapshot(keys[i:i+1], slotOf, level)
		(*n.hook.Load())()
	}
	return s
}

func (s slowSnapshot) Eval(op request.Op, p multiread.Part) multiread.Result {
	return s.keys[p.From].Eval(op, multiread.Part{To: 1})
}

func (s slowSnapshot) Steady(p multiread.Part) bool {
	return s.keys[p.From].Steady(multiread.Part{To: 1})
}

func (s slowSnapshot) Recheck(bool) (confirmed bool) {
	confirmed = true
	for _, key := range slices.Backward(s.keys) {
		confirmed = key.Recheck(true) && confirmed
		(*s.hook.Load())()
	}
	return confirmed
}

// Another client runs after each key that a mixed stage reads or validates. Both clients must get replies that one order of all commands explains.
func TestMixedStageLitmus(t *testing.T) {
	const stage, pauses = "INCR @x; GET #y; INCR #a; GET #z; INCR #b; GET @x; INCR #c", 4
	for name, l := range map[string]struct{ setup, other, forbidden string }{ // forbidden: y, z, and the replies of other
		"store buffering":           {"PING", "SET #y 1; GET @x", `nil nil OK; nil`},
		"store buffering at LINEAR": {"PING", "AT LINEAR SET #y 1; GET @x", `nil nil OK; nil`},
		"message passing":           {"PING", "SET #z 1; INCR #y", `"1" nil OK; :1`},
		"expiry":                    {"SET #y 1 PX 5", "GET #y; DEL #d; GET @x", `"1" nil nil; :0; nil`},
		"two stages":                {"PING", "INCR #y; GET @x; INCR #d; GET #y; INCR #e; GET #y; INCR #f", `nil nil :1; nil; :1; "1"; :1; "1"; :1`},
	} {
		if testing.Short() && name != "store buffering" {
			continue
		}
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var hook atomic.Pointer[func()]
				w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 1024}, func(o *server.Options) {
					o.Node = slowSurveyor{o.Node.(*cluster.Node), &hook}
				}).Settled()
				c, other := w.Dial(0), w.Dial(1)
				for pause := range int32(pauses) {
					// The client's node is the primary of x, so an ordinary transaction would not prepare x.
					names := strings.NewReplacer("@", fmt.Sprint(w.TagAt(0), pause), "#", fmt.Sprint(pause))
					var keys, sent atomic.Int32
					hook.Store(new(func() {
						if n := keys.Add(1); n == pause+1 {
							time.Sleep(10 * time.Millisecond) // of virtual time
							sent.Store(int32(other.SendAll(names.Replace(l.other))))
							time.Sleep(10 * time.Millisecond)
						}
					}))
					c.Pipelined(names.Replace(l.setup))
					own := strings.Split(c.Pipelined(names.Replace(stage)), "; ")
					got := own[1] + " " + own[3] + " " + other.NextReplies(int(sent.Load()))
					if sent.Load() == 0 || got == l.forbidden || own[0]+own[2]+own[4]+own[5]+own[6] != `:1:1:1"1":1` {
						t.Errorf("pause %d: the stage has the replies %v, and the outcome is %s", pause, own, got)
					}
				}
			})
		})
	}
}

// validatingNode counts the transactions that have failed their validation.
type validatingNode struct {
	slowSurveyor
	invalid *atomic.Int32
}

func (n validatingNode) Finish(calls []*cluster.Call) {
	n.Node.Finish(calls)
	if slices.ContainsFunc(calls, func(c *cluster.Call) bool { return errors.Is(c.Err, span.ErrInvalid) }) {
		n.invalid.Add(1)
	}
}

// A field that another client writes during the stage must fail the validation, even if the hash has its old contents again.
func TestMixedStageValidatesElements(t *testing.T) {
	for _, read := range []string{"HGET y f", "HMGET y f g", "HGETALL y"} {
		for other, commits := range map[string]bool{"PING": true, "HSET y f 1": false, "HSET y f 1; HDEL y f": false, "DEL y; RPUSH y 1": false} {
			synctest.Test(t, func(t *testing.T) {
				var hook atomic.Pointer[func()]
				var invalid atomic.Int32
				w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 1024}, func(o *server.Options) {
					o.Node = validatingNode{slowSurveyor{o.Node.(*cluster.Node), &hook}, &invalid}
				}).Settled()
				c, second, looks := w.Dial(0), w.Dial(1), 0
				c.Want(":1", "HSET", "y", "other", "1")
				hook.Store(new(func() {
					if looks++; looks == 1 {
						second.Pipelined(other)
						time.Sleep(10 * time.Millisecond) // of virtual time
					}
				}))
				synctest.Wait()
				got := c.Pipelined("INCR a; GET a; INCR b; GET b; INCR c; " + read + "; INCR d")
				// The commands of an aborted stage run again, so the read shows the last write.
				if now := second.Pipelined(read); !strings.HasSuffix(got, now+"; :1") || (invalid.Load() == 0) != commits {
					t.Errorf("%s beside %s: %s after %d aborts, but it reads %s now", read, other, got, invalid.Load(), now)
				}
			})
		}
	}
}

func TestSessionsShareAStage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 1024}).Settled()
		c := w.Dial(0)
		for i := range 7 {
			c.Want("OK", "HMSET", fmt.Sprint(i), "ttl", "9", "data", strings.Repeat("v", i*i*100+1))
		}
		synctest.Wait()
		before := w.Nodes[0].Stats().Spans
		c.WantPipelined(`:1; ["9" nil]; :1; :901; :1; ["9"]; :1`, "EXPIRE 0 9; HMGET 1 ttl x; EXPIRE 2 9; HSTRLEN 3 data; EXPIRE 4 9; HMGET 5 ttl; EXPIRE 6 9")
		if spans := w.Nodes[0].Stats().Spans - before; spans != 1 {
			t.Errorf("%d transactions", spans)
		}
	})
}

func TestWhichPipelinesMix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 1024}).Settled()
		for i, c := range []struct {
			setup string
			spans uint64
		}{
			{"PING", 1},
			{"CONSISTENCY ORDER strict", 1},
			{"SET #x v", 1},
			{"CONSISTENCY ORDER off", 0},
			{"CONSISTENCY LINEAR", 0},
			{"CONSISTENCY READ ONE", 0},
			{"CONSISTENCY WRITE ALL", 0},
			{"CLIENT TRACKING ON", 0},
			{"RPUSH #x v", 1},
			{"SET #x " + strings.Repeat("v", 20<<10), 1},
		} {
			client, names := w.Dial(0), strings.NewReplacer("#", fmt.Sprint(i))
			client.Pipelined(names.Replace(c.setup))
			synctest.Wait()
			x, before := client.Pipelined(names.Replace("GET #x")), w.Nodes[0].Stats().Spans
			client.WantPipelined("OK; nil; OK; "+x+`; OK; "1"; :0`, names.Replace("SET #a 1; GET #w; SET #b 1; GET #x; SET #c 1; GET #a; DEL #d"))
			if spans := w.Nodes[0].Stats().Spans - before; spans != c.spans {
				t.Errorf("%d transactions after %.30s, want %d", spans, c.setup, c.spans)
			}
		}
	})
}

// A stage does not wait in line for a hot key, and does not keep other clients waiting for it.
func TestMixedStagesAvoidHotKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hook atomic.Pointer[func()]
		hook.Store(new(func() { time.Sleep(time.Millisecond) })) // of virtual time
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 1024}, func(o *server.Options) {
			o.Node = slowSurveyor{o.Node.(*cluster.Node), &hook}
		}).Settled()
		clients := make([]*servertest.Client, 6)
		for i := range clients {
			clients[i] = w.Dial(0)
			clients[i].SendAll(strings.ReplaceAll("INCR hot; GET x; INCR #a; GET y; INCR #b; GET z; INCR #c", "#", fmt.Sprint(i)))
		}
		for _, c := range clients {
			c.NextReplies(7)
		}
		if spans := w.Nodes[0].Stats().Spans; spans > 2 {
			t.Errorf("%d transactions have locked the hot key", spans)
		}
		clients[0].Want(`"6"`, "GET", "hot")
	})
}

func TestMixedStagesMatchAStandaloneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writes := []string{"SET # 1", "SET # 2 NX", "INCR #", "INCR #; INCR #", "DEL #", "APPEND # 0", "HSET h# f 1", "RPUSH l# x",
			"HINCRBY h# g 1", "HDEL h# f", "DEL h#", "PERSIST h#", "SADD s# a", "SREM s# a", "ZINCRBY z# 1 a"}
		reads := []string{"GET #", "GET #", "STRLEN #", "EXISTS #", "TYPE #", "TTL #", "PTTL #", "GET h#", "EXISTS h#",
			"HMGET h# f g f", "HGET h# g", "HGET # f", "HGET l# f", "HEXISTS h# f", "HSTRLEN h# g", "HGETALL h#", "HGETALL l#", "HGETALL large",
			"HMGET large 7 none", "SISMEMBER s# a", "SMISMEMBER s# a b", "SMEMBERS s#", "ZSCORE z# a", "ZMSCORE z# a b"}
		w, alone := servertest.NewCluster(t, 3, 3), servertest.NewServer(t)
		c, twin, random := w.Servers[0].DialForward(), alone.DialForward(), rand.New(rand.NewPCG(1, 2))
		for i := range 200 {
			fill := fmt.Sprint("HSET large ", i, " ", strings.Repeat("v", 100))
			c.WantPipelined(twin.Pipelined(fill), fill)
		}
		rounds := testseed.Size(40, 4)
		for range rounds {
			var commands []string
			for i := range 40 {
				forms := [][]string{writes, reads}[i%2]
				commands = append(commands, strings.ReplaceAll(forms[random.IntN(len(forms))], "#", fmt.Sprint(random.IntN(20))))
			}
			all := strings.Join(commands, "; ")
			c.WantPipelined(twin.Pipelined(all), all)
		}
		for _, counter := range []string{"keyspace_hits", "keyspace_misses"} {
			if got, want := c.Info(counter), twin.Info(counter); got != want {
				t.Errorf("%s is %s, want %s", counter, got, want)
			}
		}
		if w.Nodes[0].Stats().Spans == 0 {
			t.Error("no stage was mixed")
		}
	})
}

// stalledNode lets each transaction over several slots time out before its first step.
type stalledNode struct{ *cluster.Node }

func (n stalledNode) Finish(calls []*cluster.Call) {
	for _, c := range calls {
		if c.Multi != nil {
			c.Err = &request.TimeoutError{}
			return
		}
	}
	n.Node.Finish(calls)
}

func TestMixedStageShowsNoUnvalidatedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 3, Replicas: 3, Slots: 1024}, func(o *server.Options) {
			o.Node = stalledNode{o.Node.(*cluster.Node)}
		}).Settled()
		if got := w.Dial(0).Pipelined("SET a 1; GET x; SET b 1; GET y; SET c 1; GET z; SET d 1"); strings.Count(got, "TIMEOUT") != 7 {
			t.Errorf("the replies are %s", got)
		}
	})
}
