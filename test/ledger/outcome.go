package ledger

import (
	"errors"
	"strings"
)

// The ways in which a read contradicts a ledger.
var (
	ErrLost    = errors.New("an acknowledged write is missing")
	ErrStale   = errors.New("an earlier read showed a newer write")
	ErrRefused = errors.New("a refused write has appeared")
	ErrTwice   = errors.New("a write ran twice")
	ErrForeign = errors.New("nobody wrote this")
)

// Outcome is how a command ended, as its client sees it.
type Outcome int

// Outcomes. The constant Outcomes is their number.
const (
	OK        Outcome = iota // acknowledged
	Refused                  // UNAVAILABLE and similar errors
	Full                     // a disk has no space
	Unreached                // no connection, so nothing was sent
	Moved                    // the key belongs to another node
	Timeout                  // the reply TIMEOUT
	Silent                   // the connection broke, or no reply came in time
	Other                    // an error that no fault explains
	Outcomes
)

func (o Outcome) String() string {
	return [Outcomes]string{"ok", "refused", "disk full", "unreached", "moved", "timeout", "no reply", "unexpected"}[o]
}

// Unknown reports whether the command may have taken effect, or may yet.
func (o Outcome) Unknown() bool { return o >= Timeout }

// NoEffect reports whether the command certainly changed nothing.
func (o Outcome) NoEffect() bool { return o != OK && !o.Unknown() }

// OutcomeOf returns the outcome of a RESP reply.
func OutcomeOf(reply string) Outcome {
	if reply[0] != '-' {
		return OK
	}
	switch word, _, _ := strings.Cut(reply[1:], " "); word {
	case "MISCONF":
		return Full
	case "MOVED":
		return Moved
	case "UNAVAILABLE", "OVERLOADED", "LOADING", "CLUSTERDOWN":
		return Refused
	case "TIMEOUT":
		return Timeout
	}
	// That happens to any script whose node is paused.
	if strings.HasPrefix(reply, "-ERR the script ran longer than ") && strings.Contains(reply, "nothing was written") {
		return Refused
	}
	return Other
}

// fate is what is known about one write.
type fate string

const (
	open    fate = "under way"
	done    fate = "acknowledged"
	refused fate = "refused"
	unknown fate = "unknown"
)

func (o Outcome) fate() fate {
	switch {
	case o == OK:
		return done
	case o.Unknown():
		return unknown
	}
	return refused
}
