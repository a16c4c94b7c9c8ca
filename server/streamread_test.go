package server

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// oneEntry is how show writes a stream of XREAD's reply that has one entry with the field f.
func oneEntry(key, id string) string { return fmt.Sprintf(`["%s" [["%s" ["f" "v"]]]]`, key, id) }

// streamTowns returns a town for each way to read streams of several slots: as a joint operation, as a spanning transaction, and slot by slot.
func streamTowns(t *testing.T) []*town {
	return []*town{newTown(t, 1, 1), newTown(t, 5, 3), newTown(t, 5, 3, multiBySlot)}
}

// An entry reaches every reader, on every node, and $ stays the id that it was when the reader began.
func TestEveryReaderGetsAnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, w := range streamTowns(t) {
			nodes := len(w.servers)
			c := w.servers[0].dialForward()
			c.want(`"1-0"`, "XADD", "s", "1", "f", "v")
			var all []*client
			for i := range 10 {
				r := w.servers[i%nodes]
				all = append(all, r.waits(r.dialForward(), fmt.Sprint(1+i/nodes), "XREAD", "BLOCK", "0", "STREAMS", "other", "s", "$", "$"))
			}
			c.want(`"2-0"`, "XADD", "s", "2", "f", "v")
			for _, reader := range all {
				reader.next("[" + oneEntry("s", "2-0") + "]")
			}
		}
	})
}

func TestReadsOfSeveralSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, w := range streamTowns(t) {
			r := w.servers[0]
			c := r.dialForward()
			for _, key := range []string{"{a}1", "b", "{a}2"} {
				c.want(`"1-0"`, "XADD", key, "1", "f", "v")
			}
			c.want("OK", "SET", "text", "v")
			all := "[" + oneEntry("{a}1", "1-0") + " " + oneEntry("b", "1-0") + " " + oneEntry("{a}2", "1-0") + "]"
			for _, port := range []string{r.forward, r.cluster} {
				reader := r.dial(port)
				for _, head := range []string{"XREAD", "XREAD BLOCK 1"} {
					reader.want(all, strings.Fields(head+" STREAMS {a}1 none b {a}2 0 0 0 0")...)
					reader.want("nilarray", strings.Fields(head+" STREAMS {a}1 b 1 $")...)
					reader.want("-"+string(resp.ErrWrongType), strings.Fields(head+" STREAMS b text 0 $")...)
				}
			}
			for _, run := range []way{inMulti, inScript} {
				c.want(":0", "DEL", "{c}")
				if got := run(c, strings.Fields("XREAD BLOCK 0 STREAMS {c} $"))[0]; !got.IsNil() {
					t.Errorf("a read that must not wait: %s", show(got))
				}
			}
			if got := show(inMulti(c, strings.Fields("XREAD STREAMS {a}1 b {a}2 0 0 0"))[0]); got != all {
				t.Errorf("in a transaction: %s", got)
			}
			c.want("["+oneEntry("b", "1-0")+"]", "EVAL", "return redis.call('XREAD', 'STREAMS', KEYS[1], 0)", "1", "b")
			c.do("HELLO", "3")
			c.want(`{"b" [["1-0" ["f" "v"]]]}`, "XREAD", "STREAMS", "b", "none", "0", "0")
		}
	})
}

// Slot by slot, the error of one slot gives way only to new entries of another, since the group would not deliver them again.
func TestGroupReadWithAFailingSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newTown(t, 3, 3, multiBySlot).servers[0]
		c := r.dialForward()
		c.want(`"1-0"`, "XADD", "a", "1", "f", "v")
		c.want("OK", "XGROUP", "CREATE", "a", "g", "0")
		noGroup := "-" + string(resp.NoGroupToRead([]byte("b"), []byte("g")))
		c.want("["+oneEntry("a", "1-0")+"]", strings.Fields("XREADGROUP GROUP g x STREAMS a b > >")...)
		c.want(noGroup, strings.Fields("XREADGROUP GROUP g x STREAMS a b > >")...)
		c.want(noGroup, strings.Fields("XREADGROUP GROUP g x STREAMS a b 0 0")...)
	})
}

// A generated id differs in each run of a script, so the script cannot wait for replicas to be asked about that entry.
func TestScriptDeletesItsOwnEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, moveClocks := newHastyTown(t, 3)
		key := object.KeyRef{Name: []byte("s")}
		r := w.servers[w.ring.Lookup(ring.Slot(command.Slot(key.Name)))[0]-1]
		r.dialForward().want(`"1-0"`, "XADD", "s", "1", "f", "v")
		table, runs := command.New(command.DefaultLimits()), 0
		p := command.NewProgram([]object.KeyRef{key}, func(s *command.Steps) resp.Value {
			runs++
			moveClocks() // the next run is in another millisecond
			add, _ := table["xadd"].Parse(bytes.Fields([]byte("xadd s * f v")), 0)
			del, _ := table["xdel"].Parse(bytes.Fields([]byte("xdel s "+s.Call(add).Str)), 0)
			return s.Call(del)
		})
		var call cluster.Call
		call.Op, call.Slot, call.Write = &bareOp{op: p}, command.Slot(key.Name), true
		r.node.Start(&call)
		r.node.Finish([]*cluster.Call{&call})
		if got := call.Op.(*bareOp).reply.Int; call.Err != nil || got != 1 || runs > 4 {
			t.Errorf("%d after %d runs, %v", got, runs, call.Err)
		}
		r.dialForward().want(":1", "XLEN", "s")
	})
}

// A reader waits on while its key is deleted or has another type.
func TestReaderOutlastsItsKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c := r.dialForward()
		c.want(`"1-0"`, "XADD", "s", "1", "f", "v")
		reader := r.waits(c, "1", "XREAD", "BLOCK", "0", "STREAMS", "s", "other", "$", "$")
		c.want(":1", "DEL", "s")
		c.want("OK", "SET", "s", "text")
		c.want(`"1-0"`, "XADD", "other", "1", "f", "v")
		reader.next("[" + oneEntry("other", "1-0") + "]")
	})
}

func TestUnblockAReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c, reader := r.dialForward(), r.dialForward()
		id := fmt.Sprint(reader.do("CLIENT", "ID").Int)
		reader.send(encode("XREAD", "BLOCK", "0", "STREAMS", "s", "$"))
		eventually(t, "the reader is unblocked", func() bool { return c.do("CLIENT", "UNBLOCK", id, "ERROR").Int == 1 })
		reader.next("-UNBLOCKED client unblocked via CLIENT UNBLOCK")
	})
}

func TestReadersOutliveThePrimary(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 5, 3)
		homes, other := w.replicasOf("s")
		r := w.servers[other]
		c := r.dialForward()
		c.want(`"1-0"`, "XADD", "s", "1", "f", "v")
		readers := []*client{r.waits(c, "1", "XREAD", "BLOCK", "0", "STREAMS", "s", "$"), r.waits(c, "2", "XREAD", "BLOCK", "0", "STREAMS", "s", "$")}
		w.kill(homes[0], 2)
		c.want(`"2-0"`, "XADD", "s", "2", "f", "v")
		for _, reader := range readers {
			reader.next("[" + oneEntry("s", "2-0") + "]")
		}
	})
}
