package command

import (
	"github.com/rondokv/rondo/resp"
)

// In a transaction over several slots, Input.Load may show keys as absent: see object.ErrGuessed. The rest of such an evaluation only adds to the
// footprint. It runs on data that never existed, so it may fail or loop where the real evaluation does not.

// ErrKilled ends a script after SCRIPT KILL.
const ErrKilled resp.Error = "ERR Error running script: Script killed by user with SCRIPT KILL. Nothing was written"

const (
	// idleCommands is after how many commands without a new guess such an evaluation ends.
	idleCommands = 4096
	// guessedTries is how often one command may ask to read more in it.
	guessedTries = 4
)

// guesses is the state of an evaluation that may have seen guessed rows.
type guesses struct {
	made bool
	idle int // commands since the last guess
}

// stalled counts one try of a command, and reports whether the evaluation must end.
func (g *guesses) stalled(try int) bool {
	g.idle++
	return g.made && (g.idle > idleCommands || try > guessedTries)
}

// excuse turns the value of a panic, which may be nil, into a wish to run again if a guess may have caused it.
func (g guesses) excuse(cause any) any {
	if g.made && cause != nil && cause != ErrKilled && cause != (runsAlone{}) {
		return more{again: true}
	}
	return cause
}

// Programs returns 1. It implements request.Discoverer.
func (*Program) Programs() int { return 1 }

// Forget implements request.Discoverer. REQUIRES: Span was called.
func (p *Program) Forget() { p.Span(p.disputed) }

// Programs returns how many members are programs. It implements request.Discoverer.
func (b *Batch) Programs() (n int) {
	for _, m := range b.members {
		if programOf(m.Op) != nil {
			n++
		}
	}
	return n
}

// Forget implements request.Discoverer. It dissolves the batch, so that an error reaches only the member that has caused it.
func (b *Batch) Forget() {
	for _, m := range b.members {
		if p := programOf(m.Op); p != nil {
			p.Forget()
		}
	}
	b.dissolve(b.members)
	b.all = NewMulti(nil, nil)
}
