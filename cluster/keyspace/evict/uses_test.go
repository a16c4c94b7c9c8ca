package evict

import (
	"math/rand/v2"
	"testing"
)

// The table agrees with a map that forgets nothing on nearly every pair of keys, while keys come and go.
func TestUsesAgainstAMap(t *testing.T) {
	const keys = 20_000
	u, last, r := newUses(keys, false, 0), map[uint64]int64{}, rand.New(rand.NewPCG(1, 2))
	now := int64(1 << 40)
	for i := range 40 * keys {
		k := r.Uint64N(keys) * 0x1234567
		if i%10 == 0 {
			u.Forget(k)
			delete(last, k)
			continue
		}
		now += int64(i & 1)
		u.Touch(k, now)
		last[k] = now
	}
	wrong, pairs := 0, 0
	for a, at := range last { //lint:sorted counted only
		for b, bt := range last { //lint:sorted counted only
			if pairs++; (at < bt) != (u.Idle(a, now) > u.Idle(b, now)) && at != bt {
				wrong++
			}
			if pairs%50 == 0 {
				break
			}
		}
	}
	if wrong > pairs/50 {
		t.Errorf("%d of %d pairs are in the wrong order", wrong, pairs)
	}
}

// What is used more often has the greater count, and loses it when it is not used any more.
func TestUsesAreCounted(t *testing.T) {
	u := newUses(10, true, 0)
	now := int64(1 << 40)
	for i := range 10_000 {
		u.Touch(1, now)
		if i%100 == 0 {
			u.Touch(2, now)
		}
	}
	u.Touch(3, now)
	if a, b, c, d := u.Idle(1, now), u.Idle(2, now), u.Idle(3, now), u.Idle(4, now); a >= b || b >= c || c >= d {
		t.Errorf("10000, 100, 1 and 0 uses: %d, %d, %d, %d", a, b, c, d)
	}
	if hour := now + 60*ticksPerMinute; u.Idle(1, hour) <= u.Idle(1, now) {
		t.Error("an hour without a use changes nothing")
	}
}

func BenchmarkTouch(b *testing.B) {
	for _, frequent := range []bool{false, true} {
		b.Run(map[bool]string{false: "lru", true: "lfu"}[frequent], func(b *testing.B) {
			const keys = 1 << 20
			u := newUses(keys, frequent, 0)
			for i := range b.N {
				u.Touch(uint64(i)*0x9e3779b9%keys, 1<<40)
			}
		})
	}
}

// A key that is used while the evictor ranks keys has a time that is later than the evictor's.
func TestLaterUseIsTheLatest(t *testing.T) {
	const now = 1000*ticksPerMinute - 1
	for _, frequent := range []bool{false, true} {
		u := newUses(1, frequent, 0)
		u.add(1, now-2*ticksPerMinute)
		u.Touch(2, now+1)
		if old, recent := u.Idle(1, now), u.Idle(2, now); recent >= old {
			t.Errorf("frequent %v: the old key ranks %d, the recent key %d", frequent, old, recent)
		}
	}
}

// Uses of keys that may not exist displace no key.
func TestMissingKeysTakeNoPlace(t *testing.T) {
	const now = 1 << 30
	u := newUses(1, false, 0)
	u.Touch(0, now)
	for k := range uint64(200_000) {
		u.refresh(1+k, now+1)
	}
	if _, known := u.SinceUse(0, now+1); !known {
		t.Error("the only key is forgotten")
	}
}

// The table knows the newest keys, although growth has filled its lines with copies.
func TestGrownTableKnowsNewKeys(t *testing.T) {
	const keys, newest, now = 190_000, 20_000, 1 << 30
	for _, frequent := range []bool{false, true} {
		u := newUses(0, frequent, 0)
		for k := range int64(keys) {
			if u.Small(k) {
				u = u.Grown(k)
			}
			u.add(uint64(k), now+k/1000)
		}
		unknown := 0
		for k := range uint64(newest) {
			if u.Idle(keys-1-k, now+keys/1000) > stateMask {
				unknown++
			}
		}
		if unknown > newest/20 {
			t.Errorf("frequent %v: %d of the %d newest keys are unknown", frequent, unknown, newest)
		}
	}
}

func TestUsesGrowUpToTheirLimit(t *testing.T) {
	u := newUses(0, false, 3<<20).Grown(1 << 30)
	if bytes := len(u.lines) * lineBytes; bytes != 2<<20 || u.Small(1<<30) {
		t.Errorf("%d bytes; wants to grow: %v", bytes, u.Small(1<<30))
	}
	if !newUses(0, false, 3<<20).Small(1 << 30) {
		t.Error("a new table does not grow")
	}
}
