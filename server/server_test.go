package server_test

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/admission"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testenv"
)

func TestMain(m *testing.M) { servertest.Main(m) }

// KEYINFO needs the era, because an expiry that its key has outlived stays passed when the time goes back.
func TestKeyInfoReadsThePresentEra(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var lead atomic.Int64
		time.Sleep(time.Until(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)))
		began := time.Now()
		w := servertest.StartCluster(t, servertest.ClusterOptions{Nodes: 1, Replicas: 1, ChangeNode: func(o *cluster.Options) {
			o.Now = func() time.Time { return time.Now().Add(time.Duration(lead.Load())) }
			o.Monotonic = func() time.Duration { return time.Since(began) }
		}}).Settled()
		for _, offset := range []time.Duration{10 * time.Minute, 0} {
			lead.Store(int64(offset))
			time.Sleep(3 * time.Second)
		}
		if got, want := server.ReadClock(w.Nodes[0]), object.Era(1).At(time.Now().UnixMilli()); got != want {
			t.Errorf("the reading is %v, want %v", got, want)
		}
	})
}

func TestNodeWithoutTheSettingPublishesEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 2, 1)
		configured, bare := w.Servers[0], w.Servers[1]
		configured.Configure(func(s *server.Settings) { s.KeyEvents = "El" })
		s, key := configured.DialForward(), w.TagAt(1)
		s.Do("PSUBSCRIBE", "__key*")
		servertest.Eventually(t, "the other node has the letters", bare.Srv.HasEvents)
		bare.DialForward().Want(":1", "RPUSH", key, "job")
		s.NextEvents("__keyevent@0__:rpush " + key)
		configured.Configure(func(s *server.Settings) { s.KeyEvents = "" })
		servertest.Eventually(t, "the events are off again", func() bool { return !bare.Srv.HasEvents() })
	})
}

// Beyond the limit on the bytes of running commands, larger commands wait for admission. Small commands and commands without keys go on.
func TestCommandsWaitForAdmission(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 3, 3, func(o *server.Options) { o.WaitingBytes, o.OperationTimeout = 40000, time.Hour })
		r, key, big := w.Servers[0], w.TagAt(0), strings.Repeat("x", 30000)
		clients := make([]*servertest.Client, 6)
		for i := range clients {
			clients[i] = r.DialForward()
		}
		blocked, quick := clients[4], clients[5]
		blocked.Send(servertest.Encode("BLPOP", "queue", "0"))
		servertest.Eventually(t, "the client is blocked", func() bool { return strings.Contains(quick.Do("INFO", "clients").Str, "blocked_clients:1") })
		servertest.Eventually(t, "it holds no place", func() bool { return r.Srv.Gate().Stats().Running == 0 })

		var running [2]admission.Ticket
		for i := range running {
			r.Srv.Gate().Hold(&running[i], admission.CostOf(1, len(big)))
		}
		clients[0].Send(servertest.Encode("SET", key, big))
		clients[1].Send(servertest.Encode("MSET", "i", "v", "j", "v"))
		clients[2].Send(slices.Concat(servertest.Encode("MULTI"), servertest.Encode("INCR", "n"), servertest.Encode("EXEC")))
		clients[3].Send(slices.Concat(servertest.Encode("EVAL", "return redis.call('incr', KEYS[1])", "1", "m"), servertest.Encode("GET", "m")))
		servertest.Eventually(t, "four clients wait", func() bool { return strings.Contains(quick.Do("INFO", "rondo").Str, "admission_waiting_clients:4") })
		quick.Want(":0", "EXISTS", key)
		quick.Want(":1", "RPUSH", "queue", "job")
		blocked.Next(`["queue" "job"]`)

		r.Srv.Gate().Leave(&running[0], false)
		r.Srv.Gate().Leave(&running[1], false)
		for i, replies := range [][]string{{"OK"}, {"OK"}, {"OK", "QUEUED", "[:1]"}, {":1", `"1"`}} {
			for _, reply := range replies {
				clients[i].Next(reply)
			}
		}
		servertest.Eventually(t, "all places are free", func() bool { s := r.Srv.Gate().Stats(); return s.Bytes == 0 && s.Running == 0 })
		if s := r.Srv.Gate().Stats(); s.Waiting != 0 || s.Waits != 4 {
			t.Errorf("afterwards: %+v", s)
		}
	})
}

// onScriptInfo replaces the command INFO of scripts with a function of its argument.
func onScriptInfo(w *servertest.Cluster, fn func(argument string)) {
	for _, r := range w.Servers {
		services := r.Srv.ScriptServices()
		services.Run = func(_ *command.Caller, _ *resp.Command, args [][]byte) resp.Value {
			fn(string(args[1]))
			return resp.OK()
		}
		r.Options.Scripts.SetServices(services)
	}
}

// Each evaluation of the script takes twice as long as operation-timeout. The script succeeds, and so do the commands that wait for its keys.
func TestSlowScriptRunsInCluster(t *testing.T) {
	// The test of the second key skips the work while that key is only guessed.
	const slow = `local n = redis.call('incr', KEYS[1])
		if redis.call('get', ARGV[1]) then
			redis.call('info', 'begins')
			for i = 1, 80 do redis.call('info', 'works') end
		end
		return n`
	for name, second := range map[string]string{"one slot": "{k}2", "two slots": "other"} {
		test := func(t *testing.T) {
			var evaluations atomic.Int64
			begun := make(chan struct{})
			shape := servertest.ClusterOptions{Nodes: 5, Replicas: 3, Timeout: cluster.DefaultTimeout, RealTime: !testenv.InVirtualTime()}
			began := time.Now()
			shape.ScriptClock = func() int64 { return int64(time.Since(began)) }
			w := servertest.StartCluster(t, shape, func(o *server.Options) { o.Settings.Scripts = script.Limits{Time: time.Minute, Memory: 1 << 20} })
			onScriptInfo(w, func(text string) {
				if text == "begins" && evaluations.Add(1) == 1 {
					close(begun)
				}
				<-time.After(20 * time.Millisecond) // the script's work, which needs no processor
			})
			_, other := w.ReplicasOf("k")
			c := w.Servers[other].DialForward()
			c.Want("OK", "SET", second, "v")
			c.Send(servertest.Encode("EVAL", slow, "1", "k", second))
			select {
			case <-begun:
			case <-time.After(time.Minute):
				t.Fatal("the script has not begun")
			}
			var waiting sync.WaitGroup
			for _, r := range w.Servers {
				waiting.Go(func() { r.DialForward().WantPrefix(":", "INCR", "k") })
			}
			c.Next(":1")
			waiting.Wait()
			c.Want(`"6"`, "GET", "k")
			if n := evaluations.Load(); n > 2 {
				t.Errorf("the script was evaluated %d times", n)
			}
		}
		if name == "two slots" {
			servertest.RunVirtual(t, name, test)
			continue
		}
		t.Run(name, func(t *testing.T) {
			if testing.Short() {
				t.Skip("runs in real time, because the script sleeps under the mutex of its partition")
			}
			t.Parallel()
			test(t)
		})
	}
}
