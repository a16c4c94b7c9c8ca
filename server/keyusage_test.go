package server_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/cluster/view/ask"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/servertest"
)

// useCases say which commands are a use of the string K or the set S. The answers are those of Redis's OBJECT FREQ.
var useCases = []struct {
	commands string
	uses     int
}{
	{"PING", 0}, {"EXISTS K S", 0}, {"TYPE K", 0}, {"TTL K; PTTL K; EXPIRETIME K; PEXPIRETIME K", 0}, {"MEMORY USAGE S", 0},
	{"OBJECT ENCODING K; OBJECT REFCOUNT K; OBJECT FREQ K", 0}, {"SCAN 0 COUNT 1000 TYPE set", 0}, {"WATCH K; UNWATCH", 0},
	{"MULTI; EXISTS K; TTL K; EXEC", 0}, {"MULTI; GET K; DISCARD", 0}, {"EVAL return(redis.call('exists',KEYS[1])) 1 K", 0}, {"EVAL return(1) 1 K", 0},
	{"DEL K; GET K; MGET K other; SET K v", 0},
	{"CLIENT NO-TOUCH ON; GET K; SET K w; MULTI; GET K; EXEC; EVAL return(redis.call('get',KEYS[1])) 1 K; CLIENT NO-TOUCH OFF", 0},

	{"GET K", 1}, {"AT ONE GET K", 1}, {"AT ALL GET K", 1}, {"AT LINEAR GET K", 1}, {"MGET other K third", 1}, {"AT LINEAR MGET other K", 1},
	{"TOUCH K other", 1}, {"DUMP K", 1}, {"SET K w", 1}, {"APPEND K w", 1}, {"EXPIRE K 1000", 1}, {"SET K w NX", 1},
	{"SMEMBERS S", 1}, {"SISMEMBER S absent", 1}, {"SADD S n", 1}, {"SINTER S other", 1},
	{"MULTI; GET K; EXEC", 1}, {"MULTI; SET other v; GET K; DEL other; EXEC", 1},
	{"EVAL return(redis.call('get',KEYS[1])) 1 K", 1}, {"EVAL_RO return(redis.call('get',ARGV[1])) 0 K", 1},
	{"EVAL redis.call('get','other')return(redis.call('append',ARGV[1],'w')) 0 K", 1}, {"MULTI; EVAL return(redis.call('scard',KEYS[1])) 1 S; EXEC", 1},
	{"CLIENT NO-TOUCH ON; TOUCH K; CLIENT NO-TOUCH OFF", 1}, {"CLIENT NO-TOUCH ON; RESET; GET K", 1},
}

// A command counts once at each replica of its key, whichever node serves it. The first use of a key always raises its counter from 5 to 6.
func TestWhatCountsAsAUse(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 4} {
			w := servertest.NewCluster(t, nodes, min(nodes, 3))
			for _, s := range w.Servers {
				s.SetMaxMemory(evict.Limit{Policy: "allkeys-lfu"})
			}
			keys := runUseCases(w)
			time.Sleep(time.Second) // of virtual time, in which the uses reach all replicas
			if wrong := wrongCounters(w, keys); wrong != nil {
				t.Error(strings.Join(wrong, "\n"))
			}
		}
	})
}

// runUseCases runs each case through each node, on a new key. It returns the keys by case.
func runUseCases(w *servertest.Cluster) [][]string {
	keys := make([][]string, len(useCases))
	for n, s := range w.Servers {
		c := s.DialForward()
		for i, tc := range useCases {
			key, commands := fmt.Sprint("key", n, "-", i), strings.Split(tc.commands, "; ")
			keys[i] = append(keys[i], key)
			if strings.Contains(tc.commands+" ", " S ") || strings.Contains(tc.commands, " S;") {
				c.Want(":1", "AT", "ALL", "SADD", key, "m")
			} else {
				c.Want("OK", "AT", "ALL", "SET", key, "v")
			}
			s.Node.Evictor().FlushUses()
			for _, command := range commands {
				words := strings.Fields(command)
				for j, word := range words {
					if word == "K" || word == "S" {
						words[j] = key
					}
				}
				if reply := c.Do(words...); reply.IsError() {
					s.T.Fatalf("%s: %s", command, reply.Str)
				}
			}
		}
	}
	return keys
}

func wrongCounters(w *servertest.Cluster, keys [][]string) (wrong []string) {
	for i, tc := range useCases {
		for _, key := range keys[i] {
			var counters []int
			right := 0
			for _, n := range w.Nodes {
				counter, _ := n.Evictor().Frequency(object.AppendRowKey(nil, object.Secret{K0: 1, K1: 2}, 0, object.KeyRef{Name: []byte(key)}, nil))
				if counters = append(counters, counter); counter == 5+tc.uses {
					right++
				}
			}
			if right != min(len(w.Nodes), 3) {
				wrong = append(wrong, fmt.Sprintf("%s: %s has the counters %v, want %d at each replica", tc.commands, key, counters, 5+tc.uses))
			}
		}
	}
	return wrong
}

// Uses travel only if the policy tracks them.
func TestUsesAreSentOnlyWhenNeeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3)
		sent := make(chan struct{}, 100)
		w.Refuse.Store(new(func(_ object.NodeID, m peerwire.Message) bool {
			if q, ok := m.(*peerwire.Ask); ok && ask.Question(q.What) == ask.Uses {
				sent <- struct{}{}
			}
			return false
		}))
		s := w.Servers[0]
		c := s.DialForward()
		c.Want("OK", "SET", "k", "v")
		for _, tc := range []struct {
			policy   string
			messages int
		}{{"allkeys-random", 0}, {"allkeys-lru", 2}} {
			s.SetMaxMemory(evict.Limit{Policy: tc.policy, Bytes: 1 << 30})
			c.Want(`"v"`, "GET", "k")
			s.Node.Evictor().FlushUses()
			if len(sent) != tc.messages {
				t.Errorf("%+v: %d messages", tc, len(sent))
			}
		}
	})
}

// Keys that are older than the table of uses become known by a read or a write.
func TestUsesOfUnknownKeys(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "MSET", "read", "v", "written", "v", "weight:1", "7", "seen", "v")
	c.Want(":1", "RPUSH", "list", "1")
	r.SetMaxMemory(evict.Limit{Policy: "allkeys-lru", Bytes: 1 << 30})
	c.Want(`"v"`, "GET", "read")
	c.Want("OK", "SET", "written", "w")
	c.Want(`["7"]`, "SORT", "list", "GET", "weight:*")
	c.Want(":1", "EXISTS", "seen")
	for _, key := range []string{"read", "written", "list", "weight:1", "seen"} {
		if got := c.Do("OBJECT", "IDLETIME", key); got.IsError() != (key == "seen") {
			t.Errorf("%s: %s", key, servertest.Show(got))
		}
	}
}

func TestCountingUsesAllocatesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 3} {
			s := servertest.NewCluster(t, nodes, nodes).Servers[0]
			s.SetMaxMemory(evict.Limit{Policy: "allkeys-lfu"})
			count := s.Srv.CountUses(batchOf("SET k v")[0])
			if n := testing.AllocsPerRun(1000, count); n != 0 {
				t.Errorf("%d nodes: %v allocations for a use", nodes, n)
			}
		}
	})
}
