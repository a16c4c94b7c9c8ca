package span

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/datatype/object"
)

// Memory is what an attempt needs for its slots and keys. Transactions may use it one after the other. The zero Memory is empty.
type Memory struct {
	assembly dynamo.Assembly
	parts    []part // never grown, since the attempt points into it
	bySlot   map[object.Slot]*part
	keys     map[keyName]*loan
	// exposed says that a partition or a link may still refer to the call of a part.
	exposed bool
}

// keptParts is for how many slots a Memory has room.
const keptParts = 32

// reserve makes room for about so many keys.
func (m *Memory) reserve(keys int) {
	if m.bySlot == nil || keys > keptParts {
		m.bySlot, m.keys = make(map[object.Slot]*part, keys), make(map[keyName]*loan, keys)
	}
	if n := min(keys, keptParts); cap(m.parts) < n {
		m.parts = make([]part, 0, n)
	}
}

// newPart returns a zero part.
func (m *Memory) newPart() *part {
	if len(m.parts) == cap(m.parts) {
		return new(part)
	}
	m.parts = m.parts[:len(m.parts)+1]
	return &m.parts[len(m.parts)-1]
}

// Empty prepares the memory for the next transaction. REQUIRES: Transaction.Run has returned.
func (m *Memory) Empty() {
	m.assembly.Empty()
	if m.exposed {
		m.parts = nil
	}
	if max(len(m.bySlot), len(m.keys)) > keptParts {
		m.bySlot, m.keys = nil, nil
	}
	clear(m.parts)
	clear(m.bySlot)
	clear(m.keys)
	m.parts, m.exposed = m.parts[:0], false
}
