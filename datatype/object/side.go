package object

// Side rows describe the data rows of one store, and are written in the same batch as these. Their keys begin with a space and a slot:
//
//	space u8 | slot u16 | the rest
//
// A store deletes all side rows when they may no longer match its data rows, for example after an older build has used it.
const (
	SpaceExpiry  = 'e'
	SpaceCounts  = 'f'
	SpaceJournal = 'g'
)

// SideKeyLen is how many bytes AppendSideKey appends.
const SideKeyLen = 3

// IsSide reports whether key belongs to a side row.
func IsSide(key []byte) bool { return len(key) > 0 && key[0] >= SpaceExpiry && key[0] <= SpaceJournal }

// AppendSideKey appends the least key of a slot in a space of side rows. SlotCount gives the end of the space.
func AppendSideKey(dst []byte, space byte, slot Slot) []byte {
	return append(dst, space, byte(slot>>8), byte(slot))
}

// SideSpan returns the keys of a space from slot first up to slot end, which is excluded.
func SideSpan(space byte, first, end Slot) Span {
	return Span{Lo: AppendSideKey(nil, space, first), Hi: AppendSideKey(nil, space, end)}
}
