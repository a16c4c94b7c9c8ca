package object

import (
	"testing"

	"pgregory.net/rapid"
)

// walked is what a walk over the elements finds above a clear.
func walked(elements map[string]ElementRow, clear Stamp) (count, digest uint64) {
	for name, e := range elements {
		if !clear.Before(e.Stamp) {
			continue
		}
		digest ^= testHash(name, e.Stamp)
		if !e.Tombstone {
			count++
		}
	}
	return count, digest
}

func testHash(name string, s Stamp) uint64 {
	h := uint64(s.HLC)*0x9e3779b97f4a7c15 ^ uint64(s.Node)
	for _, c := range name {
		h = (h ^ uint64(c)) * 0x100000001b3
	}
	return h
}

// A summary that knows an answer gives that of a walk, whatever comes in whatever order: merges of old and new elements, clears that arrive
// late, an expiry that passes and is lifted again. It is asked under the clear in force, before and after each batch.
func TestSummaryIsAWalk(t *testing.T) {
	known, asked := 0, 0
	rapid.Check(t, func(t *rapid.T) {
		elements := map[string]ElementRow{}
		var s Summary
		var durable, expiry Stamp // the expiry that has passed, if it has
		now := int64(10)
		stamp := func() Stamp {
			return Stamp{HLC: HLCOf(max(1, now-rapid.Int64Range(0, 6).Draw(t, "age"))), Node: NodeID(rapid.IntRange(1, 3).Draw(t, "node")), Inc: 1}
		}
		ask := func(when string) {
			clear := MaxOf(durable, expiry)
			asked++
			got, ok := s.Under(clear)
			if !ok {
				return
			}
			known++
			if count, digest := walked(elements, clear); got.Count != count || got.Digest != digest {
				t.Fatalf("%s, under %v: %d elements and digest %x, a walk finds %d and %x", when, clear, got.Count, got.Digest, count, digest)
			}
		}
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			now++
			switch rapid.IntRange(0, 9).Draw(t, "what") {
			case 0: // a DEL, perhaps one that comes late
				durable = MaxOf(durable, stamp())
			case 1:
				expiry = EraID(0).lastStamp(stamp().HLC.Millis())
			case 2: // a PERSIST that comes late
				expiry = Stamp{}
			}
			ask("before a batch")
			batch := map[string]ElementRow{}
			for range rapid.IntRange(0, 3).Draw(t, "elements") {
				in := ElementRow{Stamp: stamp(), Tombstone: rapid.IntRange(0, 3).Draw(t, "dead") == 0}
				name := rapid.SampledFrom([]string{"a", "b", "c", "d"}).Draw(t, "name")
				if was := elements[name]; was.Stamp.Before(in.Stamp) && durable.Before(in.Stamp) && batch[name].Stamp.IsZero() {
					batch[name] = in
				}
			}
			inForce := MaxOf(durable, expiry)
			next, ok := s.Under(inForce)
			if !ok { // count again
				next = Summary{Floor: inForce}
				for name, e := range elements {
					next.Replace(nil, &e, 0, testHash(name, e.Stamp), 0)
				}
			}
			s = next
			for name, in := range batch {
				was, had := elements[name]
				if had {
					s.Replace(&was, &in, testHash(name, was.Stamp), testHash(name, in.Stamp), 0)
				} else {
					s.Replace(nil, &in, 0, testHash(name, in.Stamp), 0)
				}
				elements[name] = in
			}
			ask("after a batch")
		}
	})
	if known*2 < asked {
		t.Errorf("%d of %d questions were answered: it hardly ever knows", known, asked)
	}
}

// The common life of a key never makes anybody count: elements come and go, the key is deleted, expires, and is filled again.
func TestSummaryKnowsTheCommonCases(t *testing.T) {
	at := func(ms int64) Stamp { return Stamp{HLC: HLCOf(ms), Node: 1, Inc: 1} }
	var s Summary
	put := func(ms int64) { s.Replace(nil, &ElementRow{Stamp: at(ms)}, 0, uint64(ms), 0) }
	want := func(what string, clear Stamp, count uint64) {
		t.Helper()
		if got, ok := s.Under(clear); !ok || got.Count != count {
			t.Errorf("%s: %d elements, known %v; want %d", what, got.Count, ok, count)
		}
	}
	put(10)
	put(11)
	want("two elements", Stamp{}, 2)
	want("an old DEL that comes late", at(5), 2)
	want("deleted", at(12), 0)
	want("expired", EraID(0).lastStamp(11), 0)
	s, _ = s.Under(EraID(0).lastStamp(11))
	put(20)
	want("filled again after it expired", EraID(0).lastStamp(11), 1)
	if _, ok := s.Under(Stamp{}); ok {
		t.Error("a lifted expiry brings elements back, and the summary does not notice")
	}
}
