package object

import (
	"bytes"
	"encoding/binary"
)

// An element of a list is named by its position, which never changes. A position is one step or several:
//
//	+---------+---------+---------+----------+---------+
//	| side u8 | hlc u64 | node u64| seq u32  | step .. |    head: side 0 and all bits after it inverted; tail: side 1
//	+---------+---------+---------+----------+---------+
//
// A push makes positions of one step out of its own stamp, and so needs to know nothing of the list. Pushes at the tail ascend, and those at
// the head descend, so that lists which two nodes have filled merge into one in which all elements stand in the order of their stamps.
// LINSERT adds a step to a position that is there: what begins with another position stands behind it, and before all that stood behind it.

// Side is an end of a list.
type Side uint8

// The ends.
const (
	Head Side = iota
	Tail
)

const (
	stepLen = 1 + 8 + 8 + 4
	// PositionMax is up to how many bytes a position may have. LINSERT gives elements new ones when it would need a longer one.
	PositionMax = 512
)

// ListElement returns the sub of the seq-th element that an operation stamped s pushes at an end of a list.
func ListElement(side Side, s Stamp, seq int) []byte {
	return appendStep(append(make([]byte, 0, 1+stepLen), SubListElement), side, s, seq)
}

func appendStep(dst []byte, side Side, s Stamp, seq int) []byte {
	flip := uint64(0)
	if side == Head {
		flip = ^flip
	}
	dst = binary.BigEndian.AppendUint64(append(dst, byte(side)), uint64(s.HLC)^flip)
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Node)^flip)
	return binary.BigEndian.AppendUint32(dst, uint32(seq)^uint32(flip))
}

// ListElementBetween returns the sub of an element that an operation stamped s puts between two neighbours; nil is the end of the list.
// REQUIRES: left is before right, and s after the stamps that their positions are made of.
//
// Of all positions that one step makes of the beginning of the list, the left neighbour or a beginning of either neighbour it takes the
// shortest that sorts between the two. If it only extended the left neighbour, 2000 elements put before the same one would have positions
// of up to 42 KB.
func ListElementBetween(left, right []byte, s Stamp) []byte {
	for n := 1; n <= max(len(left), 1); n += stepLen {
		for _, from := range [2][]byte{left, right} {
			if n == 1 {
				from = []byte{SubListElement}
			} else if len(from) < n {
				continue
			}
			for _, side := range [2]Side{Tail, Head} {
				sub := appendStep(append(make([]byte, 0, n+stepLen), from[:n]...), side, s, 0)
				if bytes.Compare(left, sub) < 0 && (right == nil || bytes.Compare(sub, right) < 0) {
					return sub
				}
			}
		}
	}
	panic("object: an element is to be put between two that are stamped later")
}
