package dynamo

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

// mayOmitString reports whether a row has a large string, and no other field that would mislead a replica without that string.
func mayOmitString(o *Options, r *object.KeyRow) bool {
	return r.Value.Len() > o.Limits.StringBytes && len(r.Totals)+len(r.Seen) == 0 && r.Siblings == nil
}

// largeStrings returns the large strings with which a gather begins; nil if there are none.
func largeStrings(o *Options, op *inflight.Op) (all inflight.Strings) {
	keys := op.Req.Exec.View.Keys
	for i := range keys {
		if op.From != local.FromData || !mayOmitString(o, &keys[i].Row) {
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
// REQUIRES: requireAcks has started the tallies.
func prepareStrings(op *inflight.Op, en *local.Env, send []bool) error {
	r, loaded := op.Req, false
	for i := range send {
		k := &r.Exec.View.Keys[i]
		switch s := op.Gather.Strings.Of(i, &k.Row); {
		case !send[i]:
		case s != nil && mayOmitString(en.Opts, &k.Row) && holdersSuffice(op, s.Holders):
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

// appendDiffering adds key i of the view to the reply to a Read. It leaves out a string that the asker has.
func (rp *replica) appendDiffering(reply *wire.ReadReply, m *wire.Read, i int) error {
	k, asked := &rp.Local.View.Keys[i], &m.Keys[i]
	var encoded []byte
	if !asked.String.IsZero() && asked.String == k.Row.Value.Stamp {
		rest := k.Row
		rest.Value = object.Value{}
		encoded = rest.AppendWireRow(nil)
		local.SetSameString(reply, i, len(m.Keys))
	} else if err := rp.Store.Key(k, m.Slot, asked.Ref).LoadString(&rp.Bufs); err != nil {
		return err
	}
	reply.Rows = local.AppendKeyRows(reply.Rows, asked.Ref, k, encoded)
	reply.Rows = local.AppendDatabaseRow(reply.Rows, asked.Ref.DB, k.Database)
	return nil
}

// appendRepair appends the rows that a read repair sends to a node, of a key in the view en.Local.
func appendRepair(dst []wire.Row, op *inflight.Op, en *local.Env, node, key int) []wire.Row {
	k, ref := &en.Local.View.Keys[key], op.Gather.Read.Keys[key].Ref
	var encoded []byte
	if s := op.Gather.Strings.Of(key, &k.Row); s != nil && s.Holders.Has(node) && mayOmitString(en.Opts, &k.Row) {
		encoded = k.Row.AppendWithoutString(nil)
	} else if err := en.Store.Key(k, op.Slot, ref).LoadString(&en.Bufs); err != nil {
		en.Out.Event(local.Event{Kind: EventCorrupt, Ref: ref, Err: err})
		return dst
	}
	return local.AppendDatabaseRow(local.AppendKeyRows(dst, ref, k, encoded), ref.DB, k.Database)
}

// omitsString reports whether the entry of a written key can do without its string. The lock has left a lent string on a majority.
func (a *Assembly) omitsString(r *object.KeyRow) bool {
	switch a.req.WriteLevel.Level {
	case quorum.Any, quorum.One, quorum.Quorum, quorum.Linear:
		return r.Value.Stamp.HLC < a.r.Exec.In.Stamp.HLC && mayOmitString(a.opts, r)
	}
	return false
}

// askForStrings adds the unloaded strings that the entries need to the read set, and reports whether there are any.
func (a *Assembly) askForStrings() (some bool) {
	x := &a.r.Exec
	for i := range x.View.Keys {
		if r := &x.View.Keys[i].Row; r.Value.Unloaded != 0 && x.Wrote(i) && !a.omitsString(r) {
			a.r.Pages, some = append(a.r.Pages, object.StringOf(i)), true
		}
	}
	return some
}
