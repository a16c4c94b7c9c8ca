package consistency

import (
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/resp"
)

// Levels are the consistency levels for reads and writes. A zero level means that none was chosen here.
type Levels struct {
	Read  quorum.Choice // of reads, and of the read that precedes a write
	Write quorum.Choice
}

// Or returns l, with levels of d where l has none.
func (l Levels) Or(d Levels) Levels {
	if l.Read.Level == 0 {
		l.Read = d.Read
	}
	if l.Write.Level == 0 {
		l.Write = d.Write
	}
	return l
}

// Linear reports whether an operation is at LINEAR. The write level decides for an operation that may write, and the read level for any other.
func (l Levels) Linear(write bool) bool {
	if write {
		return l.Write.Level == quorum.Linear
	}
	return l.Read.Level == quorum.Linear
}

// Local reports whether reads or writes are at LOCAL_ONE or LOCAL_QUORUM.
func (l Levels) Local() bool { return isLocal(l.Read) || isLocal(l.Write) }

func isLocal(l quorum.Choice) bool {
	return l.Level == quorum.LocalOne || l.Level == quorum.LocalQuorum
}

// For returns the levels that a node gets for an operation. If the operation is not at LINEAR, QUORUM takes the place of LINEAR in the other
// half of the pair.
func (l Levels) For(write bool) Levels {
	switch {
	case write && l.Read.Level == quorum.Linear && !l.Linear(write):
		l.Read.Level = quorum.Quorum
	case !write && l.Write.Level == quorum.Linear && !l.Linear(write):
		l.Write.Level = quorum.Quorum
	}
	return l
}

// ErrSyntax is the reply to wrong arguments of CONSISTENCY.
const ErrSyntax resp.Error = "ERR syntax error: CONSISTENCY [level | READ level | WRITE level | READ level WRITE level]"

// Parse reads the arguments of CONSISTENCY. Kinds that they do not name keep their level.
func (l Levels) Parse(args [][]byte) (Levels, resp.Error) {
	if len(args) == 1 {
		if resp.EqualFold(args[0], "read") || resp.EqualFold(args[0], "write") {
			return l, ErrSyntax
		}
		level, bad := ParseLevel(args[0])
		if bad != "" {
			return l, bad
		}
		return Levels{Read: level, Write: level}, ""
	}
	var read, write bool
	for ; len(args) > 0; args = args[2:] {
		to, seen := &l.Read, &read
		switch {
		case len(args) < 2:
			return l, ErrSyntax
		case resp.EqualFold(args[0], "read"):
		case resp.EqualFold(args[0], "write"):
			to, seen = &l.Write, &write
		default:
			return l, ErrSyntax
		}
		if *seen {
			return l, ErrSyntax
		}
		level, bad := ParseLevel(args[1])
		if bad != "" {
			return l, bad
		}
		*to, *seen = level, true
	}
	return l, ""
}

// Words returns the levels as the value of the modifier level=; empty if there are none.
func (l Levels) Words() string {
	switch {
	case l == Levels{}:
		return ""
	case l.Read == l.Write:
		return l.Read.String()
	case l.Write.Level == 0:
		return "READ " + l.Read.String()
	case l.Read.Level == 0:
		return "WRITE " + l.Write.String()
	}
	return "READ " + l.Read.String() + " WRITE " + l.Write.String()
}

// ParseLevel reads one level. The error is the reply to a text that is no level.
func ParseLevel(text []byte) (quorum.Choice, resp.Error) {
	level, err := quorum.Parse(text)
	if err != nil {
		return level, resp.Error("ERR " + err.Error())
	}
	return level, ""
}
