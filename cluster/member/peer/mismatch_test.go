package peer

import (
	"io"
	"testing"
)

func TestOnlyALastingMismatchCounts(t *testing.T) {
	var w mismatchWatch
	for i, step := range []struct {
		err  error
		want Mismatch
	}{{io.EOF, NoMismatch}, {io.EOF, NoMismatch}, {io.EOF, OneSidedTLS}, {nil, NoMismatch}, {io.EOF, NoMismatch}} {
		w.note(step.err)
		if got := Mismatch(w.lasting.Load()); got != step.want {
			t.Errorf("attempt %d: %d", i, got)
		}
	}
}
