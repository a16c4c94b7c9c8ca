package command

import (
	"cmp"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
)

// groupOptions are the options of XGROUP CREATE and SETID.
type groupOptions struct {
	makeStream  bool
	entriesRead int64
}

func parseGroupOptions(args [][]byte, create bool) (groupOptions, resp.Error) {
	o := groupOptions{entriesRead: stream.Unknown}
	for i := 5; i < len(args); i++ {
		switch {
		case create && isWord(args[i], "mkstream"):
			o.makeStream = true
		case isWord(args[i], "entriesread") && i+1 < len(args):
			i++
			var ok bool
			if o.entriesRead, ok = resp.ParseInt(args[i]); !ok {
				return o, resp.ErrNotInteger
			}
			if o.entriesRead < stream.Unknown {
				return o, resp.ErrEntriesRead
			}
		default:
			return o, resp.SubcommandSyntax([]byte("xgroup"), args[1])
		}
	}
	return o, ""
}

// parseGroupCreate parses XGROUP CREATE: https://redis.io/commands/xgroup-create
func parseGroupCreate(args [][]byte, db uint8) (Op, resp.Value) {
	o, bad := parseGroupOptions(args, true)
	if bad != "" {
		return nil, bad.Value()
	}
	name, atEnd := args[3], isSign(args[4], '$')
	last, valid := parseStreamID(args[4], 0)
	var generation uint64
	return newSeeking(args[2], db, func(r keyRows) resp.Value {
		switch err := mismatch(r.state(), object.TypeStream); {
		case err != "":
			return err.Value()
		case !o.makeStream && !r.state().Exists():
			return resp.ErrGroupNeedsKey.Value()
		case len(args) > 8:
			return resp.SubcommandSyntax([]byte("xgroup"), args[1]).Value()
		case !valid && !atEnd:
			return errStreamID.Value()
		case groupOf(r, name) != nil:
			return resp.ErrGroupExists.Value()
		}
		s := r.open()
		if atEnd {
			last = s.Last
		}
		generation = cmp.Or(generation, r.in.Rand)
		g := group{keyRows: r, Group: stream.NewGroup(name, generation, last, o.entriesRead)}
		if g.save(); !r.state().Exists() {
			keepStream(r, s)
		}
		r.notify("xgroup-create")
		return resp.OK()
	}).expect(stream.GroupSub(name)).withEntries(), resp.Value{}
}

// keepStream writes a row that keeps the key a stream when it has no entries and no groups.
func keepStream(r keyRows, s *stream.Stream) {
	var m object.Mutation
	s.Create(&m)
	for _, c := range m.Changes {
		r.change(c)
	}
}

// parseGroupSetID parses XGROUP SETID: https://redis.io/commands/xgroup-setid
func parseGroupSetID(args [][]byte, db uint8) (Op, resp.Value) {
	o, bad := parseGroupOptions(args, false)
	if bad != "" {
		return nil, bad.Value()
	}
	return onGroup(args[2:], db, noGroupOr(resp.ErrGroupNeedsKey), func(g *group) resp.Value {
		last, valid := parseIDOrEnd(args[4], 0)
		switch {
		case len(args) > 7:
			return resp.SubcommandSyntax([]byte("xgroup"), args[1]).Value()
		case isSign(args[4], '$'):
			last = g.open().Last
		case !valid:
			return errStreamID.Value()
		}
		g.Progress, g.EntriesRead = stream.NewProgress(last), o.entriesRead
		g.set(stream.GroupSub(g.Name), g.Value())
		g.notify("xgroup-setid")
		return resp.OK()
	}).withEntries(), resp.Value{}
}

// parseGroupDestroy parses XGROUP DESTROY: https://redis.io/commands/xgroup-destroy. It also drops the rows that a split has left of earlier
// groups of that name.
func parseGroupDestroy(args [][]byte, db uint8) (Op, resp.Value) {
	name := args[3]
	return onGroups(args[2], db, resp.ErrGroupNeedsKey.Value(), func(r keyRows) resp.Value {
		if groupOf(r, name) == nil {
			return resp.Int(0)
		}
		var rows []element
		for _, kind := range []byte{stream.SubConsumer, stream.SubOwned, stream.SubPending} {
			rows = append(rows, r.all(stream.MembersEver(name, kind))...)
		}
		for _, row := range rows {
			r.drop(row.name)
		}
		r.drop(stream.GroupSub(name))
		keepStream(r, r.open()) // after a DEL on the other side of a split, the group may be all that the key has
		r.notify("xgroup-destroy")
		return resp.Int(1)
	}).expect(stream.GroupSub(name)).withEntries(), resp.Value{}
}

// parseCreateConsumer parses XGROUP CREATECONSUMER: https://redis.io/commands/xgroup-createconsumer
func parseCreateConsumer(args [][]byte, db uint8) (Op, resp.Value) {
	return onGroup(args[2:], db, noGroupOr(resp.ErrGroupNeedsKey), func(g *group) resp.Value {
		if _, found := g.get(g.ConsumerSub(args[4])); found {
			return resp.Int(0)
		}
		g.visit(args[4], false)
		return resp.Int(1)
	}), resp.Value{}
}

// parseDeleteConsumer parses XGROUP DELCONSUMER: https://redis.io/commands/xgroup-delconsumer
func parseDeleteConsumer(args [][]byte, db uint8) (Op, resp.Value) {
	name := args[4]
	return onGroup(args[2:], db, noGroupOr(resp.ErrGroupNeedsKey), func(g *group) resp.Value {
		owned, stale := g.selectPending(pendingFilter{to: stream.MaxID(), owned: true, consumer: name})
		_, found := g.get(g.ConsumerSub(name))
		if g.lacking() {
			return resp.Value{}
		}
		for _, p := range owned {
			g.dropPending(p)
		}
		if g.dropStale(name, stale); found || len(owned) > 0 {
			g.drop(g.ConsumerSub(name))
			g.notify("xgroup-delconsumer")
		}
		return resp.Int(int64(len(owned)))
	}), resp.Value{}
}
