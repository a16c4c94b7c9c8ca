package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/engine/object"
)

// Home names the slot whose leader coordinates the transactions on some hot keys. The zero Home names no slot.
type Home uint16

// HomeAt returns the home that names a slot.
func HomeAt(slot object.Slot) Home { return Home(slot) + 1 }

// Slot returns the slot. REQUIRES: h is not zero.
func (h Home) Slot() object.Slot { return object.Slot(h - 1) }

// Min returns the lower of two homes. A zero home does not count.
func (h Home) Min(other Home) Home { return min(h-1, other-1) + 1 }

// hasHome is the flag of a Step or a StepReply that says that a slot follows the flags.
const hasHome = 4

func appendFlagsAndHome(dst []byte, flags byte, h Home) []byte {
	if h == 0 {
		return append(dst, flags)
	}
	return binary.BigEndian.AppendUint16(append(dst, flags|hasHome), uint16(h.Slot()))
}

func (r *reader) home(flags byte) Home {
	if flags&hasHome == 0 {
		return 0
	}
	return HomeAt(r.slot())
}
