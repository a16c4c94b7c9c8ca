package keyspace

import (
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

func TestShortCursorHasFourteenDigits(t *testing.T) {
	r := testseed.Rand()
	for i := range 10_000 {
		position := object.PageStart([]uint64{r.Uint64N(broadCursor), broadCursor - 1, r.Uint64N(1 << 20)}[i%3])
		for _, b := range []breadth{ownSlots, breadth(r.IntN(256)), allSlots} {
			cursor := b.cursor(position)
			if short := ShortCursor(cursor); short >= 1e14 || LongCursor(short) != cursor || (short == 0) != (cursor == 0) {
				t.Fatalf("%#x becomes %d, and then %#x", cursor, short, LongCursor(short))
			}
		}
	}
}

func TestUnknownCursorMissesNoKey(t *testing.T) {
	for _, cursor := range []uint64{1 << 46, 1 << 52, 1<<53 - 1} {
		if got := LongCursor(cursor); got != 0 {
			t.Errorf("%#x continues at %#x", cursor, got)
		}
	}
}
