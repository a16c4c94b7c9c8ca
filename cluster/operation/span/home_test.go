package span

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// TestBatchAtItsHome runs a batch whose home, slot 5, has none of its keys.
func TestBatchAtItsHome(t *testing.T) {
	const locked, decided = "lock 5, lock 1\n", "\n commit 5\n finish 1\n post forget 5"
	for name, c := range map[string]struct {
		keys, script string
		unfinished   []object.Slot
	}{
		"the decision meets the level": {keys: "w1", script: locked + "prepare 1 = enough" + decided},
		"the level needs the rows":     {keys: "w1", script: locked + "prepare 1" + decided, unfinished: []object.Slot{5, 1}},
		"nothing changes":              {keys: "r1", script: locked + "post release 5\n check! 1"},
	} {
		t.Run(name, func(t *testing.T) {
			var unfinished []object.Slot
			tx := transactionOf(&testOp{keys: keysOf(c.keys)})
			tx.Home = &Home{Slot: 5, Batch: 1, Replies: func(u *Unfinished) ([][]byte, error) {
				if u != nil {
					unfinished = u.Slots
				}
				return nil, nil
			}}
			if err := tx.Run(newScriptedHost(t, c.script)); err != nil || !slices.Equal(unfinished, c.unfinished) {
				t.Errorf("the error is %v, and the receipts list the slots %v", err, unfinished)
			}
		})
	}
}

func TestFinishAfterAReceipt(t *testing.T) {
	u := Unfinished{Slots: []object.Slot{5, 1}}
	for last, want := range map[string]string{"settled": "", "timeout": "unknown"} {
		h := newScriptedHost(t, "finish 5 = settled, finish 1 = timeout\n finish 1 = timeout\n finish 1 = "+last)
		if got := resultOf(u.Finish(h, atQuorum())); got != want {
			t.Errorf("after %s the result is %q, want %q", last, got, want)
		}
	}
}

// The answer waits for Finish unless the client's later reads meet the prepared entries.
func TestAnswerAtTheDecision(t *testing.T) {
	for name, c := range map[string]struct {
		prepare string
		read    quorum.Level
		bytes   int
		early   bool
	}{
		"reads meet the entries":   {prepare: "enough", read: quorum.Quorum, early: true},
		"the level needs the rows": {prepare: "done", read: quorum.Quorum},
		"the client reads at ONE":  {prepare: "enough", read: 1},
		"the rows are large":       {prepare: "enough", read: quorum.Quorum, bytes: wire.LongAbove},
	} {
		t.Run(name, func(t *testing.T) {
			script := "lock 1, lock 2\n prepare 2 = " + c.prepare + "\n" + finished
			if c.early {
				script = strings.Replace(script, "post forget", "forget", 1) // no client waits for that goroutine
			}
			h := newScriptedHost(t, script)
			h.values = map[string]string{"r2": string(make([]byte, c.bytes))}
			tx, later := transactionOf(&testOp{keys: keysOf("w1 w2 r2")}), func() {}
			tx.ReadLevel.Level = c.read
			tx.Detach = func(calls []*Call, then func(Host)) {
				later = func() {
					h.Run(calls)
					then(h)
				}
			}
			err := tx.Run(h)
			if early := len(h.stepsOf(wire.StepFinish)) == 0; err != nil || early != c.early {
				t.Errorf("the error is %v; answered before Finish: %t", err, early)
			}
			later()
		})
	}
}

// A batch waits for its turn after Until, but gives up at another failure.
func TestOverdueBatch(t *testing.T) {
	const locked, released = "lock 5, lock 1\n", "\n post release 5, release 1\n"
	h := newScriptedHost(t, locked+"prepare 1 = lost"+released+"lock 5, lock 1 = timeout"+released)
	h.time = 2
	tx := transactionOf(&testOp{keys: keysOf("w1")})
	tx.Home = &Home{Slot: 5, Batch: 1, Until: 1}
	if got := resultOf(tx.Run(h)); got != "not started" {
		t.Errorf("the result is %q", got)
	}
}

func TestFoundKeyMayEndTheTransaction(t *testing.T) {
	var found []object.KeyRef
	tx := transactionOf(&testOp{keys: keysOf("w1"), finds: keysOf("w2")})
	tx.Finds = func(keys []object.KeyRef) error {
		found = append(found, keys...)
		return errBroken
	}
	if err := tx.Run(newScriptedHost(t, "lock 1\n post release 1")); !errors.Is(err, errBroken) || len(found) != 1 || string(found[0].Name) != "w2" {
		t.Errorf("the error is %v, after finding %v", err, found)
	}
}
