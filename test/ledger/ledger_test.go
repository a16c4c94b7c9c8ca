package ledger

import (
	"errors"
	"fmt"
	"strings"
	"testing"
)

// register plays a story with one word for each write. The word begins with set, del or ttl, which is a set with an expiry.
// It ends with the outcome: + is acknowledged, - refused, and ? unknown. Otherwise the write is under way.
func register(t *testing.T, story string) *Register {
	r := &Register{Key: "k"}
	for word := range strings.FieldsSeq(story) {
		n := r.Send(State{Absent: word[:3] == "del", Expires: word[:3] == "ttl"})
		if o, ended := map[string]Outcome{"+": OK, "-": Refused, "?": Timeout}[word[3:]]; ended {
			want(t, word, r.End(n, o), nil)
		}
	}
	return r
}

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestRegister(t *testing.T) {
	gone := State{Absent: true}
	for _, c := range []struct {
		story string
		seen  State
		want  error
	}{
		{"set+ set+", State{Number: 2}, nil},
		{"set+ set+", State{Number: 1}, ErrLost},
		{"set+", gone, ErrLost},
		{"set", gone, nil},
		{"set+ set set", State{Number: 1}, nil},
		{"set+ set set", State{Number: 2}, nil},
		{"set? set+", State{Number: 1}, nil},
		{"set+ set-", State{Number: 2}, ErrRefused},
		{"set+", State{Number: 2}, ErrForeign},
		{"set+", State{}, ErrForeign},
		{"set+ del+", gone, nil},
		{"set+ del+", State{Number: 1}, ErrLost},
		{"set+ del+", State{Number: 2}, ErrForeign},
		{"set+ del", gone, nil},
		{"set+ del-", gone, ErrLost},
		{"set+ del+ set+", gone, ErrLost},
		{"del? set+", gone, nil},
		{"ttl+", State{Number: 1, Expires: true}, nil},
		{"ttl+", State{Number: 1}, ErrForeign},
	} {
		r := register(t, c.story)
		want(t, fmt.Sprint(c), r.Judge(r.Floor(), c.seen), c.want)
		want(t, fmt.Sprint(c, " after a restart"), register(t, c.story).Settle(c.seen), c.want)
	}
}

func TestReadsBindLaterReads(t *testing.T) {
	r := register(t, "set+ set")
	want(t, "a write under way", r.Judge(r.Floor(), State{Number: 2}), nil)
	want(t, "a later read", r.Judge(r.Floor(), State{Number: 1}), ErrStale)
	want(t, "a read that began earlier", r.Judge(1, State{Number: 1}), nil)
	want(t, "a refusal of the write", r.End(2, Refused), ErrRefused)
}

func TestSettledStateStays(t *testing.T) {
	r := register(t, "set+ set set")
	want(t, "the restart", r.Settle(State{Number: 2}), nil)
	want(t, "an older write", r.Settle(State{Number: 1}), ErrLost)
	want(t, "a write that the crash has ended", r.Settle(State{Number: 3}), ErrRefused)
	r.Send(State{Absent: true})
	want(t, "a delete", r.Settle(State{Absent: true}), nil)
	want(t, "the deleted value", r.Settle(State{Number: 2}), ErrLost)
}

func TestWorn(t *testing.T) {
	if register(t, strings.Repeat("set? ", 31)).Worn() || !register(t, strings.Repeat("set? ", 32)).Worn() {
		t.Error("want a worn key after 32 unknown writes")
	}
}

func TestCounter(t *testing.T) {
	var c Counter
	for _, o := range []Outcome{OK, OK, Timeout, Refused, OK} {
		c.Send()
		c.End(o)
	}
	for seen, err := range map[int]error{2: ErrLost, 3: nil, 4: nil, 5: ErrTwice} {
		want(t, fmt.Sprint("a read of ", seen), c.Judge(c.Floor(), seen), err)
	}
	first, second := c.Send(), c.Send()
	want(t, "an increment that adds nothing", c.JudgeReply(first, 3), ErrLost)
	want(t, "an increment that adds too much", c.JudgeReply(first, 7), ErrTwice)
	want(t, "an increment", c.JudgeReply(first, 5), nil)
	want(t, "another increment with its reply", c.JudgeReply(second, 5), ErrLost)
	want(t, "a read below the reply", c.Judge(c.Floor(), 4), ErrLost)
	want(t, "a restart", c.Settle(5), nil)
	want(t, "an increment that the crash has ended", c.Settle(6), ErrRefused)
}

func TestItems(t *testing.T) {
	var s Items
	for _, o := range []Outcome{OK, OK, Silent, Refused} {
		s.End(s.Send(), o)
	}
	for _, c := range []struct {
		seen  []int
		slack Slack
		want  error
	}{
		{[]int{1, 0}, Slack{}, nil},
		{[]int{0, 1, 2}, Slack{}, nil},
		{[]int{0, 2}, Slack{}, ErrLost},
		{[]int{0}, Slack{Missing: 1}, nil},
		{nil, Slack{Missing: 1}, ErrLost},
		{[]int{0, 1, 3}, Slack{}, ErrRefused},
		{[]int{0, 1, 2, 2}, Slack{}, ErrTwice},
		{[]int{0, 1, 1}, Slack{Repeats: true}, nil},
		{[]int{0, 1, 4}, Slack{}, ErrForeign},
	} {
		want(t, fmt.Sprint(c), s.Judge(c.seen, c.slack), c.want)
	}
}
