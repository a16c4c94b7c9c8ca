package register

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const (
	crcLen     = 4
	headKeyLen = 4
	// headLen is the size of a head without entries, and stampLen that of an entry's name.
	headLen, stampLen = 2 + 7*8 + crcLen, 3 * 8
	// maxInlineBytes limits the entries inside the head, since each version writes them again.
	maxInlineBytes = 2 << 10
)

// Flags of the head.
const (
	headLinear = 1 << 0
	headInline = 1 << 1
)

// Span returns the engine keys of all registers.
func Span() object.Span {
	return object.Span{Lo: []byte{object.SpaceState, object.StateRegister}, Hi: []byte{object.SpaceState, object.StateRegister + 1}}
}

func headKey(first object.Slot) []byte {
	return []byte{object.SpaceState, object.StateRegister, byte(first >> 8), byte(first)}
}

func entryKey(first object.Slot, name object.Stamp) []byte { return appendStamp(headKey(first), name) }

// Grows reports whether a write can make a store larger, as every write can except those of a promise, a version or a dropped entry.
// A version may hold a new entry inline: see Change.Adds.
func Grows(first object.Slot, w object.Write) bool {
	head := headKey(first)
	return !bytes.HasPrefix(w.Key, head) || len(w.Key) > len(head) && w.Row != nil
}

func appendWords(dst []byte, words ...uint64) []byte {
	for _, w := range words {
		dst = binary.BigEndian.AppendUint64(dst, w)
	}
	return dst
}

func appendStamp(dst []byte, s object.Stamp) []byte {
	return appendWords(dst, uint64(s.HLC), uint64(s.Node), uint64(s.Inc))
}

func appendBallot(dst []byte, b wire.Ballot) []byte {
	return appendWords(dst, b.Counter, uint64(b.Node), uint64(b.Inc))
}

func readBallot(r *codec.Reader) wire.Ballot {
	return wire.Ballot{Counter: r.Uint64(), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())}
}

func (a *Acceptor) head() object.Write { return a.headIn(new(Buffer)) }

func (a *Acceptor) headIn(b *Buffer) object.Write {
	size, flags := headLen, byte(0)
	for _, s := range a.states {
		size += 2 + max(int(s.inline), stampLen)
		if s.inline != 0 {
			flags = headInline
		}
	}
	if a.linear {
		flags |= headLinear
	}
	key := append(b.take(headKeyLen+size), headKey(a.first)...)
	row := append(key[headKeyLen:], object.RowFormat, flags)
	row = appendWords(appendBallot(appendBallot(row, a.promised), a.version.Ballot), a.version.Number)
	for i, e := range a.entries {
		if flags&headInline != 0 {
			row = binary.BigEndian.AppendUint16(row, a.states[i].inline)
		}
		if a.states[i].inline != 0 {
			row = e.Append(row)
		} else {
			row = appendStamp(row, e.Stamp)
		}
	}
	return object.Write{Key: slices.Clip(key), Row: object.Seal(row)}
}

func entryRow(first object.Slot, e *wire.Entry) object.Write {
	return object.Write{Key: entryKey(first, e.Stamp), Row: object.Seal(e.Append(append(object.Room(1+e.Size()+crcLen), object.RowFormat)))}
}

// Rows returns all rows of the register.
func (a *Acceptor) Rows() []object.Write {
	ws := []object.Write{a.head()}
	for i, e := range a.entries {
		if a.states[i].inline == 0 {
			ws = append(ws, entryRow(a.first, e))
		}
	}
	return ws
}

// Sync is Acceptor.Touch for a register whose head must not be written. It removes an entry that cannot exist.
func Sync(first object.Slot) Change {
	return Change{Writes: []object.Write{{Key: entryKey(first, object.Stamp{})}}, Sync: true}
}

// Getter reads stored rows. Get returns nil for a missing row. With a nil dst the row stays valid.
type Getter interface {
	Get(dst, key []byte) ([]byte, error)
}

// Load reads the register of the partition that begins at a slot. It returns nil if the node has none. now is the node's clock.
func Load(rows Getter, first object.Slot, now object.HLC) (*Acceptor, error) {
	head, err := read(rows, headKey(first))
	if err != nil || head == nil {
		return nil, err
	}
	a := NewAcceptor(first)
	r := codec.NewReader(head, object.ErrCorrupt)
	flags := r.Uint8()
	a.linear, a.promised, a.floor = flags&headLinear != 0, readBallot(&r), now
	a.version = wire.RegisterVersion{Ballot: readBallot(&r), Number: r.Uint64()}
	for r.Len() > 0 {
		var s entryState
		if flags&headInline != 0 {
			s.inline = r.Uint16()
		}
		row := r.Take(int(s.inline))
		if s.inline == 0 {
			name := object.Stamp{HLC: object.HLC(r.Uint64()), Node: object.NodeID(r.Uint64()), Inc: object.Incarnation(r.Uint64())}
			if row, err = read(rows, entryKey(first, name)); err != nil {
				return nil, err
			}
		}
		e, err := wire.DecodeEntry(row)
		if err != nil {
			return nil, fmt.Errorf("read an entry of the register: %w: %w", object.ErrCorrupt, err)
		}
		a.entries, a.states = append(a.entries, e), append(a.states, s)
		a.open.add(e)
	}
	if err := r.End(); err != nil {
		return nil, fmt.Errorf("read the register: %w", err)
	}
	return a, nil
}

// read returns a row without its format and its checksum; nil if there is none.
func read(rows Getter, key []byte) ([]byte, error) {
	row, err := rows.Get(nil, key)
	if err == nil && row == nil {
		return nil, nil
	}
	if err == nil {
		err = object.CheckRow(row)
	}
	if err != nil {
		return nil, fmt.Errorf("read the register: %w", err)
	}
	return row[1 : len(row)-crcLen], nil
}
