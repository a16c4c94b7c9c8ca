package streamcmd

import (
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/server/command"
)

// StreamHeads judges the streams of an XREAD or XREADGROUP by a few rows of each, without reading any entry. It remembers its last look at
// each stream. Streams are given by their indexes in the command.
type StreamHeads struct {
	read  *StreamRead
	heads []streamHead

	rows   *object.Run // the writer rows
	group  []byte      // the sub of the group's row
	common []byte      // the part of Reads that all streams share
}

// streamHead changes with each new entry, even if the entry or the key has been deleted since.
type streamHead struct {
	stream.State
	seen       bool
	clear      object.Stamp
	generation uint64 // of the group
}

// NewStreamHeads returns the heads of a command's streams. The command's ids may change between looks.
func NewStreamHeads(r *StreamRead) *StreamHeads {
	rows, group := stream.StateRows(), stream.GroupSub(r.Group)
	rows.Compared = true
	common := object.AppendRef(nil, &object.ElementRef{Run: rows})
	if r.Grouped {
		common = object.AppendRef(common, &object.ElementRef{Sub: group})
	}
	return &StreamHeads{read: r, heads: make([]streamHead, len(r.Keys)), rows: rows, group: group, common: slices.Clip(common)}
}

// Reads returns the elements that the next Look at a stream needs, as object.AppendRef encodes them. The caller must not change them.
func (h *StreamHeads) Reads(i int) []byte {
	if !h.read.Grouped || !h.heads[i].seen {
		return h.common
	}
	g := stream.Group{Name: h.read.Group, Generation: h.heads[i].generation}
	return object.AppendRef(h.common, &object.ElementRef{Sub: g.ConsumerSub(h.read.Consumer)})
}

// Look looks at a stream, which is the only key of the view. quiet says that the command has nothing to return, refuse or write there.
// same says that the stream has got no entry since the previous look.
//
// The first look of an XREADGROUP only learns the name of the consumer's row, so it finds no stream quiet.
func (h *StreamHeads) Look(i int, in *object.Input, v *object.View) (quiet, same bool) {
	r, k, before := h.read, &v.Keys[0], h.heads[i]
	if command.Mismatch(k, object.TypeStream) != "" {
		return false, false
	}
	head := streamHead{State: stream.StateOf(k.InRun(h.rows)), seen: true, clear: k.Clear}
	if !r.Grouped {
		after, ok := parseStreamID(r.IDs[i], 0)
		quiet = isSign(r.IDs[i], '$') || (ok || isSign(r.IDs[i], '+')) && head.EndsBy(after)
	} else if value, found := k.Element(h.group); found {
		g := stream.GroupOf(h.group, value)
		head.generation = g.Generation
		quiet = h.seenLately(&g, in, k) && r.Delivers(i) && g.Idle(stream.Open(in, v, 0))
	}
	h.heads[i] = head
	return quiet, head == before
}

// seenLately reports whether group.visit would leave the consumer's row alone.
func (h *StreamHeads) seenLately(g *stream.Group, in *object.Input, k *object.KeyState) bool {
	sub := g.ConsumerSub(h.read.Consumer)
	value, found := k.Element(sub)
	return found && seenRecently(in, g.ConsumerOf(sub, value).Seen, len(h.heads))
}

// LastID returns the last id of a stream at the last look; nil if there was no look.
func (h *StreamHeads) LastID(i int) []byte {
	if !h.heads[i].seen {
		return nil
	}
	return h.heads[i].Last.AppendText(nil)
}
