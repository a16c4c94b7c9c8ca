package wire

import (
	"reflect"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/datatype/object"
)

func word(t *rapid.T) uint64 { return rapid.Uint64().Draw(t, "word") }

func coin(t *rapid.T) bool { return rapid.Bool().Draw(t, "flag") }

func drawBallot(t *rapid.T) Ballot {
	return Ballot{Counter: word(t), Node: object.NodeID(word(t)), Inc: object.Incarnation(word(t))}
}

func drawPosition(t *rapid.T) Position { return Position{Ballot: drawBallot(t), Index: word(t)} }

var (
	anyLogEntry = rapid.Custom(func(t *rapid.T) LogEntry {
		return LogEntry{
			Partition: rapid.Uint16().Draw(t, "partition"), Sync: coin(t), Eager: coin(t), Time: object.HLC(word(t)), Data: anyBytes(300).Draw(t, "data"),
		}
	})
	anySegment = rapid.Custom(func(t *rapid.T) Segment {
		return Segment{After: drawPosition(t), Ballot: drawBallot(t), Entries: list(t, anyLogEntry, 5)}
	})
	anyAppend = rapid.Custom(func(t *rapid.T) Message {
		m := &Append{
			Header: anyHead.Draw(t, "head"), Leader: drawBallot(t), Segment: anySegment.Draw(t, "segment"),
			Commit: word(t), Voted: word(t), Base: word(t), Watched: word(t), Probe: coin(t), Yield: coin(t), Skip: coin(t),
		}
		if m.Skip {
			m.Anchor = drawPosition(t)
		}
		return m
	})
	anyPoll = rapid.Custom(func(t *rapid.T) Message {
		m := &Poll{Header: anyHead.Draw(t, "head"), Ballot: drawBallot(t), Fetch: coin(t)}
		if m.Fetch {
			m.Anchor = drawPosition(t)
		}
		return m
	})
	anyReport = rapid.Custom(func(t *rapid.T) Message {
		return &Report{
			Header: anyHead.Draw(t, "head"), Life: object.Incarnation(word(t)), Number: word(t),
			Promised: drawBallot(t), Last: drawPosition(t), Anchor: drawPosition(t),
			Matched: word(t), Merged: word(t), Skipped: word(t), Base: word(t), Restarted: object.HLC(word(t)),
			Gap: coin(t), Lost: coin(t), Incomplete: anyBytes(128).Draw(t, "incomplete"),
		}
	})
)

// A stored segment has the announced size, and is refused if it is cut.
func TestStoredSegment(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := anySegment.Draw(t, "segment")
		stored := s.AppendTo(nil)
		if len(stored) != s.Size() {
			t.Fatalf("%d bytes, announced %d", len(stored), s.Size())
		}
		if got, err := DecodeSegment(stored); err != nil || !reflect.DeepEqual(got, s) {
			t.Fatalf("%+v became %+v: %v", s, got, err)
		}
		if _, err := DecodeSegment(stored[:rapid.IntRange(0, len(stored)-1).Draw(t, "cut")]); err == nil {
			t.Fatal("a cut segment is accepted")
		}
	})
}
