package maintain

import (
	"testing"
	"time"
)

func TestBandwidthIsShared(t *testing.T) {
	const rate, piece, seconds = 1 << 20, 64 << 10, 20
	// Hints ask seldom, and each kind asks after the kinds before it.
	asksEvery := [transferKinds]int{forMoves: 1, forRepairs: 1, forHints: 100}
	for _, kinds := range [][]transferKind{{forMoves}, {forMoves, forRepairs}, {forMoves, forHints}, {forMoves, forRepairs, forHints}} {
		b, began := NewBandwidth(rate), time.Now()
		var moved [transferKinds]int
		total := 0
		for ms := range seconds * 1000 {
			now := began.Add(time.Duration(ms) * time.Millisecond)
			for _, k := range kinds {
				if ms%asksEvery[k] == 0 && b.wait(now, k) == 0 {
					b.take(now, k, piece)
					moved[k], total = moved[k]+piece, total+piece
				}
			}
		}
		if total < rate*(seconds-1) || total > rate*seconds+rate/2 {
			t.Errorf("kinds %v: %d bytes in %d s at %d a second", kinds, total, seconds, rate)
		}
		for _, k := range kinds {
			if moved[k] < total/5 {
				t.Errorf("kinds %v: kind %d has moved %d of %d bytes", kinds, k, moved[k], total)
			}
		}
	}
}

func TestHintsFollowTheRateOfTheMover(t *testing.T) {
	b := NewBandwidth(1000)
	b.SentHints(1 << 20)
	if b.MaySendHints() {
		t.Error("more hints may be sent after a megabyte, at 1000 bytes a second")
	}
	newTestMover(t, MoverOptions{Bandwidth: b}).SetRate(0)
	if !b.MaySendHints() {
		t.Error("hints wait without a limit")
	}
}
