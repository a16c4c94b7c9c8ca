package streamcmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errNumIDs    resp.Error = "ERR Number of IDs must be a positive integer"
	errTooFewIDs resp.Error = "ERR The `numids` parameter must match the number of arguments"
)

// refPolicy says how a deletion treats the groups that still need an entry.
type refPolicy uint8

const (
	keepRefs   refPolicy = iota // KEEPREF: the entry stays pending in them
	deleteRefs                  // DELREF: it is acknowledged in all of them
	onlyAcked                   // ACKED: it is not deleted
)

func parseRefPolicy(arg []byte) (refPolicy, bool) {
	switch {
	case command.IsWord(arg, "delref"):
		return deleteRefs, true
	case command.IsWord(arg, "acked"):
		return onlyAcked, true
	}
	return keepRefs, command.IsWord(arg, "keepref")
}

// The replies for one id.
const (
	entryMissing = -1 // for XACKDEL: not pending in the group
	entryDeleted = 1
	entryNeeded  = 2
)

// deleteEntries is the arguments of XDELEX and XACKDEL: https://redis.io/commands/xdelex, https://redis.io/commands/xackdel
type deleteEntries struct {
	acks   bool // XACKDEL
	group  []byte
	policy refPolicy
	ids    []stream.ID // up to the first invalid id
	named  int         // the number of ids, valid or not
	bad    resp.Error  // as in Redis, WRONGTYPE comes before this error
}

func parseXDelEx(args [][]byte, db uint8) (command.Op, resp.Value) {
	a := new(deleteEntries)
	a.bad = a.parse(args[2:])
	return command.NewSeeking(args[1], db, a.eval).WithEntries(), resp.Value{}
}

func parseXAckDel(args [][]byte, db uint8) (command.Op, resp.Value) {
	a := &deleteEntries{acks: true, group: args[2]}
	a.bad = a.parse(args[3:])
	return command.NewSeeking(args[1], db, a.eval).Expect(stream.GroupSub(a.group)).WithEntries(), resp.Value{}
}

// parse reads the policy and IDS, in any order. The arity ensures that there is more than a policy.
func (a *deleteEntries) parse(args [][]byte) resp.Error {
	for chosen := false; len(args) > 0; {
		if policy, ok := parseRefPolicy(args[0]); ok && !chosen {
			a.policy, chosen, args = policy, true, args[1:]
			continue
		}
		if len(args) < 2 || !command.IsWord(args[0], "ids") {
			return resp.ErrSyntax
		}
		n, ok := resp.ParseInt(args[1])
		switch {
		case !ok || n < 1:
			return errNumIDs
		case n > int64(len(args)-2):
			return errTooFewIDs
		}
		a.ids, a.named, args = leadingIDs(args[2:2+n]), int(n), args[2+n:]
	}
	return ""
}

func (a *deleteEntries) eval(r command.KeyRows) resp.Value {
	if err := command.Mismatch(r.State(), object.TypeStream); err != "" {
		return err.Value()
	}
	if a.bad != "" {
		return a.bad.Value()
	}
	var acking *group
	if a.acks {
		acking = groupOf(r, a.group)
	}
	replies := slices.Repeat([]resp.Value{resp.Int(entryMissing)}, a.named)
	switch {
	case !r.State().Exists() || a.acks && acking == nil:
		return resp.Array(replies...)
	case len(a.ids) < a.named:
		return errStreamID.Value()
	}
	d := newEntryDeleter(r, a.policy)
	if !r.Mutation.Fits(len(a.ids) * len(d.groups) * command.ChangeCost) { // each id is looked up in each group
		return resp.Value{}
	}
	for i, id := range a.ids {
		if !a.acks {
			replies[i] = resp.Int(d.delete(id))
		} else if acking.ack(id) {
			replies[i] = resp.Int(max(d.delete(id), entryDeleted)) // also if the entry was deleted earlier
		}
	}
	d.finish()
	return resp.Array(replies...)
}

// entryDeleter deletes entries by a policy during one run of a seeking operation.
type entryDeleter struct {
	rows    command.KeyRows
	policy  refPolicy
	stream  *stream.Stream
	groups  []group // none for keepRefs
	deleted map[stream.ID]bool
	changes object.Mutation // not the operation's own, since the run may be discarded
}

func newEntryDeleter(r command.KeyRows, policy refPolicy) *entryDeleter {
	d := &entryDeleter{rows: r, policy: policy, stream: r.Open(), deleted: make(map[stream.ID]bool)}
	if policy != keepRefs {
		d.groups = allGroups(r)
	}
	return d
}

// delete returns the reply for an id. As in Redis, the policy also applies to an id without an entry.
func (d *entryDeleter) delete(id stream.ID) int64 {
	e, found := entryOf(d.rows, d.stream, id)
	needed := false
	for i := range d.groups {
		g := &d.groups[i]
		if d.policy == deleteRefs {
			g.ack(id)
			continue
		}
		_, pending := g.pending(id)
		needed = needed || pending || g.Last.Before(id) || found && g.Awaits(d.stream, &e)
	}
	switch {
	case needed:
		return entryNeeded
	case !found || d.deleted[id]:
		return entryMissing
	}
	d.stream.Delete(&d.changes, id)
	d.deleted[id] = true
	return entryDeleted
}

// finish adds the deletions to the writes of the run.
func (d *entryDeleter) finish() {
	if len(d.deleted) > 0 {
		d.rows.Writes = append(d.rows.Writes, d.changes.Changes...)
		d.rows.Notify("xdel")
	}
}
