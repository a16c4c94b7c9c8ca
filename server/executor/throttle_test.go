package executor

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// lateExpirer asks for a second for each expiry, until a time.
type lateExpirer struct{ until time.Time }

func (e lateExpirer) Delay() time.Duration {
	if time.Now().Before(e.until) {
		return time.Second
	}
	return 0
}

func (lateExpirer) Delays(slot object.Slot) bool { return slot != command.Slot([]byte("elsewhere")) }

func (lateExpirer) HasLifetime(name []byte) bool { return string(name) == "cached" }

type keyOp struct {
	okOp
	name []byte
}

func (o keyOp) Reads() object.ReadSet { return object.ReadSet{Keys: []object.KeyRef{{Name: o.name}}} }

func TestOnlyExpiriesAreThrottled(t *testing.T) {
	for text, seconds := range map[string]time.Duration{
		"get cached":                             0,
		"set k ex":                               0,
		"set k v nx keepttl":                     0,
		"hset k ex 1":                            0,
		"hsetex k fields 1 a 1":                  0,
		"getex k persist":                        0,
		"set elsewhere v px 5":                   0,
		"set cached v":                           1,
		"set k v nx PX 5":                        1,
		"msetex 2 a 1 b 2 ex 5":                  2,
		"hsetex k ex 5 fields 2 a 1 b 2":         2,
		"hgetex k ex 5 fields 2 a b":             2,
		"hexpire k 5 fields 3 a b c":             3,
		"incr k; expire k 5; setex l 5 v":        2,
		"hexpire k 5 fields 9 a b c d e f g h i": 5, // the sweep catches up meanwhile
	} {
		synctest.Test(t, func(t *testing.T) {
			x, begun := newExecutor(new(fakeNode)), time.Now()
			x.client, x.shared.opt.Expirer = fakeClient{}, lateExpirer{begun.Add(5 * time.Second)}
			var commands []command.Invocation
			for line := range strings.SplitSeq(text, ";") {
				args := bytes.Fields([]byte(line))
				commands = append(commands, command.Invocation{Name: string(args[0]), Args: args})
			}
			first := commands[0]
			s := &Step{write: first.Name != "get", Invocation: Invocation{Command: &Command{Facts: resp.Lookup(first.Name)}, Args: first.Args}}
			if len(commands) > 1 {
				s.body = &multiBody{commands: commands}
			}
			x.start(s, keyOp{name: first.Args[1]}, Location{Slot: command.Slot(first.Args[1])})
			x.Settle()
			x.Throttle()
			x.Throttle()
			if got := time.Since(begun); got != seconds*time.Second {
				t.Errorf("%s: waited %v, want %d s", text, got, seconds)
			}
		})
	}
}
