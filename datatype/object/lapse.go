package object

import (
	"cmp"
	"math"
	"slices"
)

// A hash field expires without a write, so the count in its summary gets out of date. A Timetable corrects the count without a walk over the hash.

// Lapse is what the fields that expire in one millisecond take from their summary. It is negative for fields that were replaced.
type Lapse struct {
	at, bytes int64
	fields    int32 // that expire
	count     int32 // that are dead afterwards. A field survives if it has a write from beyond its expiry
}

func (l *Lapse) add(more Lapse) {
	l.bytes += more.bytes
	l.fields += more.fields
	l.count += more.count
}

// AppendLapse appends the lapse of an element, if it is a hash field with an expiry. e may be nil. Only the era of Look matters, not its time.
func (k *KeyState) AppendLapse(ls []Lapse, sub []byte, e *ElementRow) []Lapse {
	if e == nil || e.Key == nil || e.Key.Expiry.At == 0 || sub[0] != SubHashField {
		return ls
	}
	at, era := e.Key.Expiry.At, k.now.EraID()
	before := e.Key.look(k.Clear, era.At(min(at, k.now.UnixMilli())))
	if before.ExpireAt() == 0 || !before.Row.aliveAt(before.Clear) {
		return ls
	}
	text, _ := before.plainText()
	l := Lapse{at: at, bytes: int64(len(sub) + text.Len()), fields: 1, count: 1}
	if after := era.At(at + 1); e.Key.Expiry.Clear().Before(e.Stamp) && e.Alive(k.Clear, after) {
		s := Summary{Kind: SubHashField, Floor: k.Clear}
		l.bytes -= s.Weight(sub, e, after)
		l.count = 0
	}
	return append(ls, l)
}

// noteLapses records that one version of an element is in the place of another.
func (k *KeyState) noteLapses(sub []byte, was, now *ElementRow) {
	n := len(k.lapses)
	if k.lapses = k.AppendLapse(k.lapses, sub, was); len(k.lapses) > n {
		l := k.lapses[n]
		k.lapses[n] = Lapse{at: l.at, bytes: -l.bytes, fields: -l.fields, count: -l.count}
	}
	k.lapses = k.AppendLapse(k.lapses, sub, now)
}

// BeginsExpiries reports whether the view has given a hash all its expiries. An empty Timetable can then follow the view, without a walk.
func (k *KeyState) BeginsExpiries() bool { return len(k.lapses) > 0 && !k.unlisted }

// MaxLapses is the most milliseconds in a Timetable, which then takes about 400 KB.
const MaxLapses = 16 << 10

// Timetable has the earliest expiries of the stored fields of a hash.
type Timetable struct {
	era EraID
	// Invariant: overdue is the sum for all fields that expire in [from, made), and has the latest of their times. due has the lapses
	// in [made, until), in ascending order. Some may have no fields left.
	from, made, until int64
	overdue           Lapse
	due               []Lapse
}

// NewTimetable returns an empty table for the fields that the summary of a key counts.
func (k *KeyState) NewTimetable() *Timetable {
	s, _ := k.Counted(SubHashField)
	now := k.now.UnixMilli()
	return &Timetable{era: k.now.EraID(), from: min(s.Expires, now), made: now, until: math.MaxInt64}
}

// Len returns how many milliseconds the table lists. t may be nil.
func (t *Timetable) Len() int {
	if t == nil {
		return 0
	}
	return len(t.due)
}

// Follow takes over the changes of a view that is being stored.
func (t *Timetable) Follow(k *KeyState) {
	if t.era != k.now.EraID() {
		t.until, t.due = 0, nil
	}
	t.Add(k.lapses)
}

// Add takes over lapses, which it sorts. A full table drops its latest ones.
func (t *Timetable) Add(ls []Lapse) {
	slices.SortFunc(ls, func(a, b Lapse) int { return cmp.Compare(a.at, b.at) })
	var added []Lapse
	for _, l := range ls {
		switch i, found := findLapse(t.due, l.at); {
		case l.at < t.from || l.at >= t.until:
		case l.at < t.made:
			t.overdue.add(l)
			t.overdue.at = max(t.overdue.at, l.at)
		case found:
			t.due[i].add(l)
		case len(added) > 0 && added[len(added)-1].at == l.at:
			added[len(added)-1].add(l)
		default:
			added = append(added, l)
		}
	}
	end := len(t.due)
	t.due = append(t.due, added...)
	for n, l := range slices.Backward(added) {
		i, _ := findLapse(t.due[:end], l.at)
		copy(t.due[i+n+1:], t.due[i:end])
		t.due[i+n], end = l, i
	}
	t.trim()
}

func findLapse(ls []Lapse, at int64) (int, bool) {
	return slices.BinarySearchFunc(ls, at, func(l Lapse, at int64) int { return cmp.Compare(l.at, at) })
}

func (t *Timetable) trim() {
	for len(t.due) > 0 && t.due[0].fields == 0 {
		t.due = t.due[1:]
	}
	if len(t.due) <= MaxLapses {
		return
	}
	t.due = slices.DeleteFunc(t.due, func(l Lapse) bool { return l.fields == 0 })
	if keep := MaxLapses * 3 / 4; len(t.due) > keep {
		t.until, t.due = t.due[keep].at, slices.Clone(t.due[:keep])
	}
}

// DropLapsed takes the fields that have expired by the time of Look out of the summary of a stale key. t must describe the rows that the view
// was loaded from. The result is false if the key stays stale: t does not reach that time, or elements of another kind have expired.
func (k *KeyState) DropLapsed(t *Timetable) bool {
	s, _ := k.Counted(SubHashField)
	if !expiryPassed(s.Expires, k.now) || t.era != k.now.EraID() || s.Expires != t.from && s.Expires < t.made || t.until <= k.now.UnixMilli() {
		return false
	}
	if len(k.lapses) > 0 {
		t = new(*t)
		t.due = slices.Clone(t.due)
		if t.Add(k.lapses); t.until <= k.now.UnixMilli() {
			return false
		}
	}
	s.dropLapsed(t, k.now)
	k.Row.Summaries = slices.Clone(k.Row.Summaries)
	k.Row.Summaries[slices.IndexFunc(k.Row.Summaries, func(s Summary) bool { return s.Kind == SubHashField })] = s
	return !k.Stale()
}

func (s *Summary) dropLapsed(t *Timetable, now HLC) {
	if s.Expires < t.made && t.overdue.fields > 0 {
		s.drop(t.overdue, now)
	}
	first, _ := findLapse(t.due, s.Expires)
	s.Expires = 0
	if t.until != math.MaxInt64 {
		s.Expires = t.until
	}
	for _, l := range t.due[first:] {
		switch {
		case l.fields == 0:
		case expiryPassed(l.at, now):
			s.drop(l, now)
		default:
			s.Expires = l.at
			return
		}
	}
}

func (s *Summary) drop(l Lapse, now HLC) {
	s.Count -= uint64(l.count)
	s.Bytes -= l.bytes
	s.raiseLatest(Stamp{}, l.at, now)
}
