package command

import "slices"

// Compound reports whether an operation is or contains a MULTI, a script or a command on several keys. The commands of a pipeline stay
// separate commands, even if they run as one Multi.
func Compound(op Op) bool {
	switch inner := Inner(op).(type) {
	case *Program:
		return true
	case *Multi:
		return inner.exec || slices.ContainsFunc(inner.ops, Compound)
	}
	return len(op.Reads().Keys) > 1
}

// IsCompound reports whether any member is Compound.
func (b *Batch) IsCompound() bool {
	return slices.ContainsFunc(b.members, func(m Member) bool { return Compound(m.Op) })
}
