package trail

import (
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A link's reader decodes rows only up to these limits. Larger rows count with the clock of their message.
const (
	maxRows     = 16
	maxRowBytes = 4 << 10
)

// latestIn returns a stamp that is at least every stamp in a message's rows, or 0 if the message has no rows. exact says that the rows
// depend on no later write. A kind that is not listed here counts with its clock, which is safe.
func latestIn(m wire.Message) (_ object.HLC, exact bool) {
	var rows []wire.Row
	switch m := m.(type) {
	case *wire.Read, *wire.MultiRead, *wire.Forward, *wire.Prepare, *wire.Accepted, *wire.Remind, *wire.Recall, *wire.Recalled,
		*wire.Ask, *wire.Answer, *wire.Notice, *wire.Ring:
		return 0, false
	case *wire.ForwardReply, *wire.MultiReadReply: // at QUORUM they show only rows that a majority has got in other messages
		return 0, false
	case *wire.Accept:
		if len(m.Entries) == 0 {
			return 0, false
		}
		return m.HLC, false
	case *wire.ReadReply:
		rows = m.Rows
	case *wire.WriteReply:
		rows = m.Rows
	case *wire.Write:
		if m.Reason == wire.ReasonClient {
			return m.Last, false
		}
		rows = m.Rows
	default:
		return m.Head().HLC, false
	}
	if stamp, ok := latestOf(rows); ok {
		return stamp, true
	}
	return m.Head().HLC, false
}

// latestOf returns the latest stamp of some keys and elements. It returns false if the rows are too large or damaged.
func latestOf(rows []wire.Row) (latest object.HLC, ok bool) {
	if len(rows) > maxRows {
		return 0, false
	}
	for i := range rows {
		var stamp object.Stamp
		var err error
		switch r := &rows[i]; {
		case r.Database || len(r.Bytes) == 0: // a flush depends on no write
		case len(r.Bytes) > maxRowBytes:
			return 0, false
		case len(r.Sub) > 0:
			var e object.ElementRow
			err = e.DecodeRow(r.Bytes)
			stamp = e.Stamp
		default:
			var k object.KeyState
			err = k.Row.DecodeRow(r.Bytes)
			stamp = k.Latest()
		}
		if err != nil {
			return 0, false
		}
		latest = max(latest, stamp.HLC)
	}
	return latest, true
}
