package feed

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"

	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/streamcmd"
)

// entry has the names and values of a stream entry, alternating.
type entry = [][]byte

// entriesOf returns the entries of some records, by stream.
func entriesOf(records []outbox.Record, layout command.Layout, streams int) (_ [][]entry, err error) {
	all := make([][]entry, streams)
	event, db, key, slots, stamp := []byte("event"), []byte("db"), []byte("key"), []byte("slots"), []byte("stamp")
	var events []outbox.Event
	for _, r := range records {
		if events, err = outbox.ParseEvents(events[:0], r.Payload); err != nil {
			return nil, err
		}
		for i, e := range events {
			text := strconv.AppendUint(AppendStamp(make([]byte, 0, stampLen+2), r.ID, i), uint64(e.Key.DB), 10)
			more, err := e.Value.AppendFields(nil)
			if err != nil {
				return nil, err
			}
			add := func(slot object.Slot, field, value []byte) {
				n := StreamOf(slot, streams)
				all[n] = append(all[n], append(entry{event, e.Name, db, text[stampLen:], field, value, stamp, text[:stampLen]}, more...))
			}
			first, last, flush := e.Flushed()
			switch slot := layout.Slot(e.Key); {
			case !flush:
				add(slot, key, e.Key.Name)
			case !object.OneSlotDBs(layout).Has(e.Key.DB):
				for ; first <= last; first = endOfStream(first, streams) {
					add(first, slots, fmt.Appendf(nil, "%d-%d", first, min(last, endOfStream(first, streams)-1)))
				}
			case first <= slot && slot <= last: // this slot has all keys of the database, whatever their names
				add(slot, slots, fmt.Appendf(nil, "0-%d", object.SlotCount-1))
			}
		}
	}
	return all, nil
}

// resetEntry returns the entry that announces a gap in stream n. It names the stream as its key, because consumers expect a db and a key.
func resetEntry(db uint8, n int, id outbox.ID) entry {
	return entry{
		[]byte("event"), []byte(streamcmd.FeedReset), []byte("db"), strconv.AppendUint(nil, uint64(db), 10), []byte("key"), StreamName(n),
		[]byte("stamp"), AppendStamp(nil, id, 0),
	}
}

// StreamOf returns the number of the stream that has the events of a slot.
func StreamOf(slot object.Slot, streams int) int { return int(slot) * streams / object.SlotCount }

// endOfStream returns the first later slot that has another stream.
func endOfStream(slot object.Slot, streams int) object.Slot {
	return object.Slot(((StreamOf(slot, streams)+1)*object.SlotCount + streams - 1) / streams)
}

// StreamName returns the key of a stream.
func StreamName(n int) []byte { return strconv.AppendInt([]byte(outbox.StreamPrefix), int64(n), 10) }

const stampLen = 2 * (8 + 8 + 4)

// AppendStamp appends the stamp of event i of a record. Stamps have one length, so consumers can compare them as text.
func AppendStamp(dst []byte, id outbox.ID, i int) []byte {
	b := binary.BigEndian.AppendUint64(make([]byte, 0, stampLen/2), uint64(id.HLC))
	return hex.AppendEncode(dst, binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(b, uint64(id.Node)), uint32(i)))
}
