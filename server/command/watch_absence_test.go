package command

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// A missing key counts as changed once a purge may have removed a later write, and not because of the purge of an earlier write.
func TestAbsenceAndPurges(t *testing.T) {
	at := func(seconds int64) object.HLC { return object.HLCOf(1000 * seconds) }
	stamp := func(seconds int64) object.Stamp { return object.Stamp{HLC: at(seconds), Node: 1, Inc: 1} }
	deleted := object.KeyState{Row: object.KeyRow{Tombstone: stamp(100)}}
	expired := object.KeyState{Row: object.KeyRow{Value: object.Value{Stamp: stamp(100), Kind: object.ValueBase}, Expiry: object.Expiry{Stamp: stamp(100), At: 999_000}}}
	swept := expired
	swept.Look(at(1001))
	swept.Apply(&object.Change{SetExpiry: true}, stamp(1001))
	for name, x := range map[string]struct {
		atWatch, atExec object.KeyState
		alone, changed  bool
	}{
		"earlier tombstone is purged":   {atWatch: deleted, atExec: object.KeyState{Forgotten: at(900)}},
		"replica has not purged yet":    {atWatch: object.KeyState{Forgotten: at(900)}, atExec: deleted},
		"expired key is swept":          {atWatch: expired, atExec: swept},
		"purge has passed WATCH":        {atExec: object.KeyState{Forgotten: at(1001)}, changed: true},
		"purge has passed a slow clock": {atExec: object.KeyState{Forgotten: at(998)}, changed: true},
		"node has become standalone":    {alone: true, changed: true},
	} {
		x.atWatch.Window = 17
		if !x.alone {
			x.atExec.Window = 17
		}
		x.atWatch.Look(at(1000))
		x.atExec.Look(at(1200))
		w := Watched{Version: absence(&object.Input{Stamp: object.Stamp{HLC: at(1000)}}, &x.atWatch)}
		if got := w.changed(&x.atExec); got != x.changed {
			t.Errorf("%s: changed is %v", name, got)
		}
	}
}
