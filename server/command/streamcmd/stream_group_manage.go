package streamcmd

import (
	"cmp"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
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
		case create && command.IsWord(args[i], "mkstream"):
			o.makeStream = true
		case command.IsWord(args[i], "entriesread") && i+1 < len(args):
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
func parseGroupCreate(args [][]byte, db uint8) (command.Op, resp.Value) {
	o, bad := parseGroupOptions(args, true)
	if bad != "" {
		return nil, bad.Value()
	}
	name, atEnd := args[3], isSign(args[4], '$')
	last, valid := parseStreamID(args[4], 0)
	var generation uint64
	return command.NewSeeking(args[2], db, func(r command.KeyRows) resp.Value {
		switch err := command.Mismatch(r.State(), object.TypeStream); {
		case err != "":
			return err.Value()
		case !o.makeStream && !r.State().Exists():
			return resp.ErrGroupNeedsKey.Value()
		case len(args) > 8:
			return resp.SubcommandSyntax([]byte("xgroup"), args[1]).Value()
		case !valid && !atEnd:
			return errStreamID.Value()
		case groupOf(r, name) != nil:
			return resp.ErrGroupExists.Value()
		}
		s := r.Open()
		if atEnd {
			last = s.Last
		}
		generation = cmp.Or(generation, r.In.Rand)
		g := group{KeyRows: r, Group: stream.NewGroup(name, generation, last, o.entriesRead)}
		if g.save(); !r.State().Exists() {
			keepStream(r, s)
		}
		r.Notify("xgroup-create")
		return resp.OK()
	}).Expect(stream.GroupSub(name)).WithEntries(), resp.Value{}
}

// keepStream writes a row that keeps the key a stream when it has no entries and no groups.
func keepStream(r command.KeyRows, s *stream.Stream) {
	var m object.Mutation
	s.Create(&m)
	for _, c := range m.Changes {
		r.Change(c)
	}
}

// parseGroupSetID parses XGROUP SETID: https://redis.io/commands/xgroup-setid
func parseGroupSetID(args [][]byte, db uint8) (command.Op, resp.Value) {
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
			last = g.Open().Last
		case !valid:
			return errStreamID.Value()
		}
		g.Progress, g.EntriesRead = stream.NewProgress(last), o.entriesRead
		g.Set(stream.GroupSub(g.Name), g.Value())
		g.Notify("xgroup-setid")
		return resp.OK()
	}).WithEntries(), resp.Value{}
}

// parseGroupDestroy parses XGROUP DESTROY: https://redis.io/commands/xgroup-destroy. It also drops the rows that a split has left of earlier
// groups of that name.
func parseGroupDestroy(args [][]byte, db uint8) (command.Op, resp.Value) {
	name := args[3]
	return onGroups(args[2], db, resp.ErrGroupNeedsKey.Value(), func(r command.KeyRows) resp.Value {
		if groupOf(r, name) == nil {
			return resp.Int(0)
		}
		var rows []command.Element
		for _, kind := range []byte{stream.SubConsumer, stream.SubOwned, stream.SubPending, stream.SubTimed} {
			rows = append(rows, r.All(stream.MembersEver(name, kind))...)
		}
		for _, row := range rows {
			r.Drop(row.Name)
		}
		r.Drop(stream.GroupSub(name))
		if s := r.Open(); !s.HasWriters() || !r.In.SkipsRedundant() {
			keepStream(r, s) // after a DEL on the other side of a split, the group may be all that the key has
		}
		r.Notify("xgroup-destroy")
		return resp.Int(1)
	}).Expect(stream.GroupSub(name)).WithEntries(), resp.Value{}
}

// parseCreateConsumer parses XGROUP CREATECONSUMER: https://redis.io/commands/xgroup-createconsumer
func parseCreateConsumer(args [][]byte, db uint8) (command.Op, resp.Value) {
	return onGroup(args[2:], db, noGroupOr(resp.ErrGroupNeedsKey), func(g *group) resp.Value {
		if _, found := g.Get(g.ConsumerSub(args[4])); found {
			return resp.Int(0)
		}
		g.visit(args[4], false)
		return resp.Int(1)
	}), resp.Value{}
}

// parseDeleteConsumer parses XGROUP DELCONSUMER: https://redis.io/commands/xgroup-delconsumer
func parseDeleteConsumer(args [][]byte, db uint8) (command.Op, resp.Value) {
	name := args[4]
	return onGroup(args[2:], db, noGroupOr(resp.ErrGroupNeedsKey), func(g *group) resp.Value {
		owned, stale := g.selectPending(pendingFilter{to: stream.MaxID(), owned: true, consumer: name})
		_, found := g.Get(g.ConsumerSub(name))
		if g.Lacking() {
			return resp.Value{}
		}
		for _, p := range owned {
			g.dropPending(p)
		}
		if g.dropStale(name, stale); found || len(owned) > 0 {
			g.Drop(g.ConsumerSub(name))
			g.Notify("xgroup-delconsumer")
		}
		return resp.Int(int64(len(owned)))
	}), resp.Value{}
}
