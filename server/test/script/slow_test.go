package script_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/test/servertest"
)

// The script makes a key's name from the id of a new entry, and takes so long that each evaluation has another millisecond.
func TestScriptNamesKeyByStreamID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, _ := servertest.NewClusterWithClock(t, 3)
		c := w.Servers[0].DialForward()
		for _, stream := range []string{"{s}", "s"} {
			id := c.Do("EVAL", "redis.call('info', 'persistence') local id = redis.call('xadd', KEYS[1], '*', 'f', 'v') redis.call('set', KEYS[1] .. id, 1) return id", "1", stream)
			if id.IsError() || !strings.Contains(servertest.Show(c.Do("XRANGE", stream, "-", "+")), id.Str) {
				t.Fatalf("%s: %s", stream, servertest.Show(id))
			}
			c.Want(fmt.Sprintf("[%q]", stream+id.Str), "KEYS", stream+"?*")
		}
	})
}

// A generated id differs in each run of a script, so the script cannot wait for replicas to be asked about that entry.
func TestScriptDeletesItsOwnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, moveClocks := servertest.NewClusterWithClock(t, 3)
		key := object.KeyRef{Name: []byte("s")}
		r := w.Servers[w.Ring.Lookup(ring.Slot(command.Slot(key.Name)))[0]-1]
		r.DialForward().Want(`"1-0"`, "XADD", "s", "1", "f", "v")
		table, runs := corecmd.NewTable(command.DefaultLimits()), 0
		p := command.NewProgram([]object.KeyRef{key}, func(s *command.Steps) resp.Value {
			runs++
			moveClocks() // the next run is in another millisecond
			add, _ := table["xadd"].Parse(bytes.Fields([]byte("xadd s * f v")), 0)
			del, _ := table["xdel"].Parse(bytes.Fields([]byte("xdel s "+s.Call(add).Str)), 0)
			return s.Call(del)
		})
		var call cluster.Call
		call.Op, call.Slot, call.Write = &bareOp{op: p}, command.Slot(key.Name), true
		r.Node.Start(&call)
		r.Node.Finish([]*cluster.Call{&call})
		if got := call.Op.(*bareOp).reply.Int; call.Err != nil || got != 1 || runs > 4 {
			t.Errorf("%d after %d runs, %v", got, runs, call.Err)
		}
		r.DialForward().Want(":1", "XLEN", "s")
	})
}
