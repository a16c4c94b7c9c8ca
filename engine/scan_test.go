package engine

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testseed"
)

func slotSpan(first, end int) (lo, hi []byte) {
	return object.AppendSlotKey(nil, uint16(first)), object.AppendSlotKey(nil, uint16(end))
}

func slotRows(from object.Scanner, slot int) (all []string, err error) {
	lo, hi := slotSpan(slot, slot+1)
	err = from.Scan(lo, hi, func(key, row []byte) bool {
		all = append(all, string(key)+string(row))
		return true
	})
	return all, err
}

// The scans of ReadRange show what Scan showed before it: in any order, nested, after an early end, and after later writes.
func TestReadRangeAgainstScan(t *testing.T) {
	t.Parallel()
	const slots = 16
	for seed := range testseed.Sample(3) {
		r := rand.New(rand.NewPCG(seed, 7))
		s := mustOpen(t, t.TempDir(), small(Options{}))
		change := func() {
			for range 100 {
				w := object.Write{Key: dataKey(r.IntN(slots), r.IntN(8))}
				if r.IntN(3) > 0 {
					w.Row = testRow(100+r.IntN(2000), byte(r.Int()))
				}
				mustApply(t, s, w)
			}
			slot := r.IntN(slots)
			lo, hi := slotSpan(slot, slot+1)
			mustApply(t, s, object.Write{Key: lo, End: hi})
		}
		for round := range 6 {
			if change(); round%2 == 0 {
				noError(t, s.Flush())
			}
			var want [slots][]string
			for slot := range want {
				want[slot], _ = slotRows(s, slot)
			}
			lo, hi := slotSpan(0, slots)
			noError(t, s.ReadRange(lo, hi, func(rows object.Scanner) error {
				check := func(slot int) {
					if got, err := slotRows(rows, slot); err != nil || !slices.Equal(got, want[slot]) {
						t.Fatalf("seed %d, slot %d: %d rows, want %d: %v", seed, slot, len(got), len(want[slot]), err)
					}
				}
				change()
				for slot := range slots {
					check(slot)
				}
				for _, slot := range r.Perm(slots) {
					seen := 0
					lo, hi := slotSpan(slot, slot+1)
					noError(t, rows.Scan(lo, hi, func(_, _ []byte) bool {
						check(r.IntN(slots))
						seen++
						return seen < 3
					}))
					if seen != min(3, len(want[slot])) {
						t.Fatalf("seed %d, slot %d: the outer scan saw %d of %d rows", seed, slot, seen, len(want[slot]))
					}
				}
				return nil
			}))
		}
		noError(t, s.Close())
	}
}

// ReadRange takes neither a damaged block nor its lost rows for absent rows.
func TestReadRangeMeetsDamage(t *testing.T) {
	t.Parallel()
	const perSlot = 20
	s := scrubbed(t, t.TempDir(), 50)
	defer s.Close()
	readAll := func(state string) {
		lo, hi := slotSpan(0, scrubbedRows/perSlot)
		err := s.ReadRange(lo, hi, func(rows object.Scanner) error {
			for slot := range scrubbedRows / perSlot {
				got, err := slotRows(rows, slot)
				if err != nil {
					return err
				}
				if len(got) != perSlot {
					t.Errorf("%s: slot %d has %d rows", state, slot, len(got))
				}
			}
			return nil
		})
		if !errors.Is(err, ErrQuarantined) {
			t.Errorf("%s: %v", state, err)
		}
	}
	readAll("damaged")
	noError(t, s.Lose(scrub(t, s)[0], nil))
	readAll("lost")
}
