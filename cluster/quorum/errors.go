package quorum

import (
	"errors"
	"fmt"
	"strconv"
)

// The texts here have no RESP prefix: whoever replies puts it before them.

// ErrSloppyLinear refuses LINEAR/SLOPPY.
var ErrSloppyLinear = errors.New("LINEAR cannot be SLOPPY: it needs a majority of the key's own replicas")

// ErrNodes refuses a Requirement that no ring makes: no replica, or more than MaxReplicas on a list or MaxNodes in all.
var ErrNodes = errors.New("quorum: a list needs 1 to " + strconv.Itoa(MaxReplicas) + " replicas, and at most " +
	strconv.Itoa(MaxNodes) + " nodes can answer")

// maxEcho bounds what an error repeats of a client's text, in bytes.
const maxEcho = 64

// ParseError is a text that is no level.
type ParseError struct {
	Text string // at most its first 64 bytes
}

func (e *ParseError) Error() string {
	return fmt.Sprintf("%.*q is no consistency level: ANY, ONE, TWO, THREE, 1 to %d, QUORUM, ALL, LOCAL_ONE, LOCAL_QUORUM, EACH_QUORUM, each with or without %s, or LINEAR",
		maxEcho, e.Text, MaxReplicas, sloppySuffix)
}

// LevelError reports a level that this ring can never satisfy, whichever nodes are alive.
type LevelError struct {
	Level Level
	Need  int    // replicas, at least
	Have  int    // replicas on the list, or in the datacenter
	DC    string // for the levels by datacenter: where; "" when replicas have no datacenter
}

func (e *LevelError) Error() string {
	switch e.Level {
	case LocalOne, LocalQuorum, EachQuorum:
		if e.DC == "" {
			return e.Level.String() + " needs datacenters, the ring has none"
		}
		return fmt.Sprintf("%v needs replicas in datacenter %s, the ring has none there", e.Level, e.DC)
	}
	return fmt.Sprintf("%v needs %d replicas, the ring has %d", e.Level, e.Need, e.Have)
}

// UnavailableError reports a level that the reachable nodes cannot satisfy. Nothing has been sent.
type UnavailableError struct{ Count }

func (e *UnavailableError) Error() string {
	where := ""
	if e.DC != "" {
		where = " in datacenter " + e.DC
	}
	return fmt.Sprintf("need %d of %d replicas%s, %d reachable", e.Need, e.Of, where, e.Have)
}
