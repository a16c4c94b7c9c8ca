package sim

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
)

// I63: after each batch, a key has a string row exactly if its key row says so, and both rows have the same value.

// checkStrings looks at each key that a batch has written to, and remembers its string.
func (n *node) checkStrings(writes []object.Write) {
	for i := range writes {
		rk, err := object.ParseRowKey(writes[i].Key)
		if err != nil || rk.Database || writes[i].End != nil {
			continue
		}
		key, at := n.w.keyNamed(rk.Ref.Name), object.KeyStart(writes[i].Key)
		row, _ := n.store.Get(nil, at) // the store is open
		if d, _ := n.store.Deferral(at); d.Row == nil && object.PeekDetached(row) == 0 {
			if orphan, _ := n.store.Get(nil, object.AppendStringSub(at)); orphan != nil {
				n.w.fail("I63 detached", key, "node %d keeps the string row %s", n.index, describeRow(false, orphan))
			}
		}
		if row == nil {
			continue
		}
		var r object.KeyRow
		if err = r.DecodeRow(row); err == nil {
			err = rows.AttachString(n.store, at, &r)
		}
		if err != nil {
			n.w.fail("I63 detached", key, "node %d: %v", n.index, err)
		}
		n.w.spy.strings[thing{key: key, stamp: r.Value.Stamp}] = bytes.Clone(r.Value.Bytes)
	}
}

// needsString reports whether a command reads the bytes of a string. Some GETs stand for PTTL.
func (c *command) needsString() bool {
	return c.verb == verbAppend || c.verb == verbGetSet || c.verb == verbGet && (c.paged || c.token>>3%3 != 0)
}

// lookAtString is look for a key whose string may be unloaded. The checks know a value by its bytes, so a command that leaves the string
// unloaded is recorded with the bytes that were stored under the string's stamp.
func (w *world) lookAtString(k *object.KeyState, c *command) seen {
	if k.Row.Value.Unloaded == 0 {
		return look(k, c)
	}
	unloaded := k.Row.Value
	defer func() { k.Row.Value = unloaded }()
	k.Row.Value.Bytes, k.Row.Value.Unloaded = w.spy.strings[thing{key: c.key, stamp: unloaded.Stamp}], 0
	return look(k, c)
}
