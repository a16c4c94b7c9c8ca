package draft

import (
	"math/bits"

	"github.com/rondokv/rondo/datatype/object"
)

// sampleAbove is how many times its sample a key must have. A complete draft shows a smaller key whole.
const sampleAbove = 16

// ShowSample is Show for a sample, whose result it sets. loaded is a sample of the stored elements that the draft has: the same page, or the
// picks for all commands on the key; nil for none. If it is too short, ShowSample returns how many elements to load for it, else 0.
func (d *Key) ShowSample(s, loaded *object.Sample, checked bool, random uint64) (most int) {
	d.grow(0)
	kind := spanOf(s.Kind)
	counts := d.byName.between(kind.Lo, kind.Hi)
	s.Subs = s.Subs[:0]
	switch complete := d.cleared || d.all && checked; {
	case complete && (!s.Pick || counts.live() <= sampleAbove*s.Most || d.State().Stale()): // the orders do not notice when a field expires
		d.showLive()
	case complete:
		first := d.byName.before(kind.Lo)
		for i := range s.Most {
			d.pick(s, d.byName.nth(first.live()+below(counts.live(), object.Draw(random, i)), alive))
		}
	case loaded == nil || d.all || !s.Pick && loaded.Most < s.Most: // a key that is loaded whole has no samples
		return s.Most
	case s.Pick:
		return d.mixPicks(s, loaded, counts, random)
	default:
		s.End = loaded.End
		for _, sub := range loaded.Subs {
			d.showNamed(sub)
		}
		for e := range d.byName.walk(kind.Lo, kind.Hi, false, live) {
			if e.state == live {
				d.show(e.at)
			}
		}
	}
	return 0
}

// mixPicks picks among the stored and the added elements, in proportion to their numbers. A pick that a pending write has removed is repeated,
// so each living element is as likely as any other.
func (d *Key) mixPicks(s, loaded *object.Sample, counts *counts, random uint64) (most int) {
	news, used := int(counts[live]), d.picksUsed[s.Kind]
	all := d.State().Count(s.Kind) - counts.gained() + news
	for try := 0; len(s.Subs) < s.Most && all > 0; try++ {
		if n := below(all, object.Draw(random, try)); n < news {
			d.pick(s, d.byName.nth(int(d.byName.before(spanOf(s.Kind).Lo)[live])+n, added))
			continue
		}
		if used >= len(loaded.Subs) {
			return max(2*loaded.Most, loaded.Most+s.Most)
		}
		l, i, found := d.byName.seek(loaded.Subs[used])
		if used++; found && d.byName.leaves[l].entries[i].state == live|stored {
			d.pick(s, &d.byName.leaves[l].entries[i])
		}
	}
	d.picksUsed[s.Kind] = used
	return 0
}

func (d *Key) pick(s *object.Sample, e *entry) {
	s.Subs = append(s.Subs, e.key)
	d.show(e.at)
}

// below makes a number from 0 to n-1 out of 64 random bits.
func below(n int, random uint64) int {
	high, _ := bits.Mul64(random, uint64(n))
	return int(high)
}
