package chaos

import (
	"fmt"
	"strings"
	"time"
)

// clocksApart is by how much two nodes of one machine may order writes otherwise than they came: they tell time in milliseconds.
const clocksApart = 2 * time.Millisecond

// Shown is what a read shows of an element of a hash or a set. Members of a set have no value.
type Shown struct {
	There bool
	Value string
}

// Change is a write of one element that a client sent, perhaps to one side of a split.
type Change struct {
	From, To time.Time // when it was sent, and when its answer came
	Makes    Shown
	Unknown  bool // it may have happened, or may yet
}

// History is all changes of one element. It begins with none.
type History []Change

// Ends returns all that the element may show once the sides have heard of each other: what the newest change made. Of two that crossed it is
// not known which one is newer.
func (h History) Ends() map[Shown]bool {
	var newest time.Time
	for _, c := range h {
		if !c.Unknown && c.From.After(newest) {
			newest = c.From
		}
	}
	ends := map[Shown]bool{}
	if newest.IsZero() {
		ends[Shown{}] = true
	}
	for _, c := range h {
		if c.Unknown || !c.To.Add(clocksApart).Before(newest) {
			ends[c.Makes] = true
		}
	}
	return ends
}

// Rivals is what became of the writes of one kind, of which two sides of a split made some each.
type Rivals struct {
	Name     string
	Acked    [2]int // by side
	Unknown  int
	Refused  int
	Expected Elements // by docs/consistency.md
	Seen     Elements
	Wrong    int // elements that show what they must not
}

// Elements counts elements, or adds up numbers in them.
type Elements struct {
	There, Gone, Either int
	Least, Most         int
}

// String leaves out what there is none of.
func (e Elements) String() string {
	var parts []string
	for _, one := range []struct {
		n    int
		what string
	}{{e.There, "there"}, {e.Gone, "gone"}, {e.Either, "either"}} {
		if one.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", one.n, one.what))
		}
	}
	switch {
	case e.Least < e.Most:
		parts = append(parts, fmt.Sprintf("sum %d to %d", e.Least, e.Most))
	case e.Most > 0:
		parts = append(parts, fmt.Sprintf("sum %d", e.Most))
	}
	return strings.Join(parts, ", ")
}

// Judge takes an element into the figures.
func (r *Rivals) Judge(h History, seen Shown) error {
	ends := h.Ends()
	there := 0
	for end := range ends {
		if end.There {
			there++
		}
	}
	switch there {
	case 0:
		r.Expected.Gone++
	case len(ends):
		r.Expected.There++
	default:
		r.Expected.Either++
	}
	if seen.There {
		r.Seen.There++
	} else {
		r.Seen.Gone++
	}
	if !ends[seen] {
		r.Wrong++
		return fmt.Errorf("shows %+v, not one of %+v", seen, ends)
	}
	return nil
}

// JudgeSum takes a number into the figures that both sides have added ones to.
func (r *Rivals) JudgeSum(acked [2]int, unknown, seen int) error {
	least, most := acked[0]+acked[1], acked[0]+acked[1]+unknown
	r.Expected.Least += least
	r.Expected.Most += most
	r.Seen.Least += seen
	r.Seen.Most += seen
	if seen < least || seen > most {
		r.Wrong++
		return fmt.Errorf("shows %d after %v increments and %d of unknown outcome, not %d to %d", seen, acked, unknown, least, most)
	}
	return nil
}

// TableOfRivals is the report of a split.
func TableOfRivals(rows []*Rivals) string {
	var b strings.Builder
	line := func(cells ...any) { fmt.Fprintf(&b, "%-28s %7v %7v %8v %8v | %-32v | %-24v | %5v\n", cells...) }
	line("written on two sides", "one", "other", "unknown", "unavail", "expected", "seen", "wrong")
	for _, r := range rows {
		line(r.Name, r.Acked[0], r.Acked[1], r.Unknown, r.Refused, r.Expected, r.Seen, r.Wrong)
	}
	return b.String()
}
