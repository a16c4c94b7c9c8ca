package coord

import (
	"github.com/rondokv/rondo/cluster/dynamo/internal/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/internal/local"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A key row travels without its large string where the string is known to be there already. An ack of such a row says nothing about the string.
// So the string is left out only if the replicas that have shown it in the gather meet the level by themselves.
//
// See "Detached strings" in docs/design/rows.md.

// MayOmitString reports whether a row has a large string, and no other field that would mislead a replica without that string.
func MayOmitString(o *local.Options, r *object.KeyRow) bool {
	return r.Value.Len() > o.Limits.StringBytes && len(r.Totals)+len(r.Seen) == 0 && r.Siblings == nil
}

// largeStrings returns the large strings with which a gather begins; nil if there are none.
func largeStrings(o *local.Options, op *inflight.Op) (all inflight.Strings) {
	keys := op.Req.Exec.View.Keys
	for i := range keys {
		if op.From != local.FromData || !MayOmitString(o, &keys[i].Row) {
			continue
		}
		if all == nil {
			all = make(inflight.Strings, len(keys))
		}
		all[i].Value = keys[i].Row.Value
		all[i].Value.Detach()
	}
	return all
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
