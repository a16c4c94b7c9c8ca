package outbox

import (
	"encoding/binary"
	"errors"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Rows is the payload of a record for the archive.
type Rows struct {
	// Cut places the write in time. No row has a later stamp.
	Cut object.HLC
	// Parts is that of wire.Record. Cut and the node of the record's ID name the transaction.
	Parts uint16
	// Bytes has the result of wire.AppendSlotRows.
	Bytes []byte
}

const rowsHeadLen = 8 + 2

// BeginRows returns a payload without rows. wire.AppendSlotRows adds them.
func BeginRows(cut object.HLC, parts uint16) []byte {
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(make([]byte, 0, rowsHeadLen), uint64(cut)), parts)
}

var errRows = errors.New("outbox: the rows of a record are cut short")

// ParseRows reads a payload. The result points into it.
func ParseRows(payload []byte) (Rows, error) {
	if len(payload) < rowsHeadLen {
		return Rows{}, errRows
	}
	return Rows{Cut: object.HLC(binary.BigEndian.Uint64(payload)), Parts: binary.BigEndian.Uint16(payload[8:]), Bytes: payload[rowsHeadLen:]}, nil
}

// Flushed returns the databases that the write has flushed. Other writes only pass on older tombstones.
func (r Rows) Flushed() (dbs object.DBSet) {
	for b := r.Bytes; len(b) > 0; {
		var d object.DatabaseRow
		row, rest, err := wire.CutSlotRow(b)
		if err != nil || !row.Database || d.DecodeRow(row.Bytes) != nil || d.Tombstone.HLC != r.Cut {
			break
		}
		dbs, b = dbs.With(row.Ref.DB), rest
	}
	return dbs
}

// RowsWrite returns the write that stores a client's rows for the archive. It needs no wire.Record, so a replica archives the write even
// if the primary does not.
func RowsWrite(m *wire.Write) object.Write {
	id := ID{m.Last, m.Stamp.Node}
	owner, cut := m.Stamp.Node, m.Last
	var parts uint16
	if m.Commit != nil {
		id.HLC = m.Stamp.HLC // the entries of a transaction share Last
	}
	if r := m.Record; r != nil && r.Parts != 0 {
		owner, cut, parts = r.Owner, r.Cut, r.Parts
	}
	return Write(Archive, owner, id, wire.AppendSlotRows(BeginRows(cut, parts), m.Slot, m.Rows))
}
