package coord

import (
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A key row travels without its large string where the string is known to be there already. An ack of such a row says nothing about the string.
// So the string is left out only if the replicas that have shown it in the gather meet the level by themselves. The same holds for the large
// value of a hash field whose expiry is written.
//
// See "Detached strings" in docs/design/rows.md.

// MayOmitString reports whether a row has a large string, and no other field that would mislead a replica without that string.
func MayOmitString(o *local.Options, r *object.KeyRow) bool {
	return isLarge(o, r.Value.Len()) && inflight.MayOmitValue(r)
}

func isLarge(o *local.Options, bytes int) bool {
	return bytes > rows.RenewedStringBytes(o.Limits.StringBytes)
}

// largeStrings returns the large strings with which a gather begins; nil if there are none.
func largeStrings(o *local.Options, op *inflight.Op) (all inflight.Strings) {
	if op.From != local.FromData {
		return nil
	}
	keys := op.Req.Exec.View.Keys
	of := func(key int) *inflight.LargeString {
		if all == nil {
			all = make(inflight.Strings, len(keys))
		}
		return &all[key]
	}
	for i := range keys {
		if MayOmitString(o, &keys[i].Row) {
			s := of(i)
			s.Value = keys[i].Row.Value
			s.Value.Detach()
		}
	}
	if !op.Write {
		return all
	}
	for _, e := range op.Reads.Elements { // the digests are sure to cover the named fields
		k := &keys[e.Key]
		if v := fieldValue(k, e.Sub); isLarge(o, v.Len()) && !MayOmitString(o, &k.Row) {
			s := of(e.Key)
			if s.Fields == nil {
				s.Fields = map[string]object.Stamp{}
			}
			s.Fields[string(e.Sub)] = v.Stamp
		}
	}
	return all
}

// fieldValue returns the stamp and the bytes of a loaded hash field; zero for any other sub.
func fieldValue(k *object.KeyState, sub []byte) object.Value {
	if len(sub) == 0 || sub[0] != object.SubHashField {
		return object.Value{}
	}
	at, found := k.FindElement(sub)
	if !found {
		return object.Value{}
	}
	e := &k.Elements[at].Row
	if e.Key != nil {
		return e.Key.Value
	}
	return object.Value{Stamp: e.Stamp, Bytes: e.Value}
}

// digestOfReply returns the digest of the rows that a replica has sent of a key, with the string that it has left out.
func digestOfReply(k *object.KeyState, omitted *object.Value, secret object.Secret) uint64 {
	if omitted == nil {
		return k.Digest(secret)
	}
	whole := *k // no merge may see a string that is not in this node's store
	whole.Row.Value = *omitted
	return whole.Digest(secret)
}

// prepareStrings decides which of the rows to send go without their strings, and loads the strings of the other rows.
// REQUIRES: the tallies are started.
func prepareStrings(op *inflight.Op, en *local.Env, send []bool) error {
	r, loaded := op.Req, false
	for i := range send {
		k := &r.Exec.View.Keys[i]
		if all := op.Gather.Strings; all != nil && all[i].Fields != nil {
			all[i].Omitted = holdersSuffice(op, all[i].Holders)
		}
		switch s := op.Gather.Strings.Of(i, &k.Row); {
		case !send[i]:
		case s != nil && MayOmitString(en.Opts, &k.Row) && holdersSuffice(op, s.Holders):
			s.Omitted = true
		case k.Row.Value.Unloaded != 0:
			if err := en.Store.Key(k, op.Slot, op.Reads.Keys[i]).LoadString(&r.Steps); err != nil {
				return err
			}
			loaded = true
		}
	}
	if loaded {
		return sendable(op, send)
	}
	return nil
}

// holdersSuffice reports whether the replicas that have a string meet the level, and no replica has shown that it needs the string.
// A fallback needs the whole row for its ack to count.
func holdersSuffice(op *inflight.Op, holders inflight.NodeSet) bool {
	g := &op.Gather
	if op.Choice.Sloppy || op.Replicate.CountsShown || g.Answered&^(holders|g.NotCopied|1<<op.Self) != 0 {
		return false
	}
	holding := op.Tally
	for i := range op.Replicas {
		if holders.Has(i) {
			holding.Ack(i)
		}
	}
	return holding.Verdict() == quorum.Won
}

// appendRepair appends the rows that a read repair sends to a node, of a key in the view en.Local.
func appendRepair(dst []wire.Row, op *inflight.Op, en *local.Env, node, key int) []wire.Row {
	k, ref := &en.Local.View.Keys[key], op.Gather.Read.Keys[key].Ref
	var encoded []byte
	if s := op.Gather.Strings.Of(key, &k.Row); s != nil && s.Holders.Has(node) && MayOmitString(en.Opts, &k.Row) {
		encoded = k.Row.AppendWithoutString(nil)
	} else if err := en.Store.Key(k, op.Slot, ref).LoadString(&en.Bufs); err != nil {
		en.Out.Event(local.Event{Kind: local.EventCorrupt, Ref: ref, Err: err})
		return dst
	}
	return local.AppendDatabaseRow(local.AppendKeyRows(dst, ref, k, encoded), ref.DB, k.Database)
}
