package streamcmd

import (
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// parseXInfoStream parses XINFO STREAM: https://redis.io/commands/xinfo-stream
func parseXInfoStream(args [][]byte, db uint8) (command.Op, resp.Value) {
	if len(args) > 3 {
		return parseInfoStreamFull(args, db)
	}
	groups := &object.Run{From: []byte{object.SubStreamState, stream.SubGroup}, To: []byte{object.SubStreamState, stream.SubGroup + 1}}
	o := newOnStream(args[2], db, func(o *onStream, k *object.KeyState, s *stream.Stream, _ *object.Mutation) (resp.Value, bool) {
		if !k.Exists() {
			return resp.ErrNoSuchKey.Value(), true
		}
		length, counted := o.reader.Length(s)
		first, hasFirst := o.reader.Range(s, firstEntry())
		last, hasLast := o.reader.Range(s, lastEntry())
		n := int64(0)
		for range k.InRun(groups) {
			n++
		}
		info := streamFacts(s, length, first)
		info.Int("groups", n)
		info.Add("first-entry", entryOrNil(first))
		info.Add("last-entry", entryOrNil(last))
		return resp.Map(info...), counted && hasFirst && hasLast
	})
	o.reader.ExpectLength(1, true)
	o.reader.Expect(lastEntry())
	o.also = []object.ElementRef{{Run: groups}}
	return o, resp.Value{}
}

// nodeEntries is the default of Redis's stream-node-max-entries. There is no radix tree here, so its figures are estimated from the length.
const nodeEntries = 100

// streamFacts returns the fields with which both forms of XINFO STREAM begin. entries begin with the first entry.
func streamFacts(s *stream.Stream, length int, entries []stream.Entry) (info resp.Fields) {
	var first stream.ID
	if len(entries) > 0 {
		first = entries[0].ID
	}
	keys := int64(length+nodeEntries-1) / nodeEntries
	info.Int("length", int64(length))
	info.Int("radix-tree-keys", keys)
	info.Int("radix-tree-nodes", keys+1)
	info.Add("last-generated-id", idReply(s.Last))
	info.Add("max-deleted-entry-id", idReply(s.Deleted))
	info.Int("entries-added", int64(s.Added))
	info.Add("recorded-first-entry-id", idReply(first))
	return info
}

func entryOrNil(found []stream.Entry) resp.Value {
	if len(found) == 0 {
		return resp.Nil()
	}
	return entryReply(&found[0])
}
