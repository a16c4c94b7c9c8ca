package server

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/internal/test/testenv"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/script"
)

// onScriptInfo replaces the command INFO of scripts with a function of its argument.
func onScriptInfo(w *town, fn func(argument string)) {
	for _, r := range w.servers {
		services := r.srv.ScriptServices()
		services.Run = func(_ *command.Caller, _ *resp.Command, args [][]byte) resp.Value {
			fn(string(args[1]))
			return resp.OK()
		}
		r.options.Scripts.SetServices(services)
	}
}

// newHastyTown starts a town with a function that moves the clocks of all nodes by some milliseconds. Scripts call it as INFO persistence.
// Work takes no virtual time, and a script that sleeps may hold a mutex.
func newHastyTown(t *testing.T, nodes int, change ...func(*Options)) (w *town, moveClocks func()) {
	var lead atomic.Int64
	began := time.Now()
	moveClocks = func() { lead.Add(int64(3 * time.Millisecond)) }
	onInfo := func(o *Options) { o.Writable = func() error { moveClocks(); return nil } }
	w = startTown(t, townShape{nodes: nodes, replicas: nodes, node: func(o *cluster.Options) {
		o.Now = func() time.Time { return time.Now().Add(time.Duration(lead.Load())) }
		o.Monotonic = func() time.Duration { return time.Since(began) + time.Duration(lead.Load()) }
	}}, append(change, onInfo)...)
	return w, moveClocks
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
			shape := townShape{nodes: 5, replicas: 3, timeout: cluster.DefaultTimeout, realTime: !testenv.InVirtualTime()}
			began := time.Now()
			shape.scriptClock = func() int64 { return int64(time.Since(began)) }
			w := startTown(t, shape, func(o *Options) { o.Settings.Scripts = script.Limits{Time: time.Minute, Memory: 1 << 20} })
			onScriptInfo(w, func(text string) {
				if text == "begins" && evaluations.Add(1) == 1 {
					close(begun)
				}
				<-time.After(20 * time.Millisecond) // the script's work, which needs no processor
			})
			_, other := w.replicasOf("k")
			c := w.servers[other].dialForward()
			c.want("OK", "SET", second, "v")
			c.send(encode("EVAL", slow, "1", "k", second))
			select {
			case <-begun:
			case <-time.After(time.Minute):
				t.Fatal("the script has not begun")
			}
			var waiting sync.WaitGroup
			for _, r := range w.servers {
				waiting.Go(func() { r.dialForward().wantPrefix(":", "INCR", "k") })
			}
			c.next(":1")
			waiting.Wait()
			c.want(`"6"`, "GET", "k")
			if n := evaluations.Load(); n > 2 {
				t.Errorf("the script was evaluated %d times", n)
			}
		}
		if name == "two slots" {
			runVirtual(t, name, test)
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

// The script makes a key's name from the id of a new entry, and takes so long that each evaluation has another millisecond.
func TestScriptNamesKeyByStreamID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := newHastyTown(t, 3)
		c := w.servers[0].dialForward()
		for _, stream := range []string{"{s}", "s"} {
			id := c.do("EVAL", "redis.call('info', 'persistence') local id = redis.call('xadd', KEYS[1], '*', 'f', 'v') redis.call('set', KEYS[1] .. id, 1) return id", "1", stream)
			if id.IsError() || !strings.Contains(show(c.do("XRANGE", stream, "-", "+")), id.Str) {
				t.Fatalf("%s: %s", stream, show(id))
			}
			c.want(fmt.Sprintf("[%q]", stream+id.Str), "KEYS", stream+"?*")
		}
	})
}
