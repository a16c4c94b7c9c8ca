package acl

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestLog(t *testing.T) {
	var l Log
	now := time.Unix(0, 0)
	add := func(objects string, maxLen int) {
		for _, o := range objects {
			l.Add(Denial{Object: string(o)}, 1, "", now, maxLen)
		}
	}
	want := func(entries string) {
		t.Helper()
		var got []string
		for _, e := range l.Reply(100, now).Elems {
			got = append(got, fmt.Sprint(e.Elems[7].Str, e.Elems[1].Int))
		}
		if strings.Join(got, " ") != entries {
			t.Errorf("got %s, want %s", got, entries)
		}
	}
	add("aba", 20)
	want("a2 b1")
	now = now.Add(mergeWithin + time.Second)
	add("b", 20)
	want("b1 a2 b1")
	add("cdefghijklb", 20) // too many entries are in between
	want("b1 l1 k1 j1 i1 h1 g1 f1 e1 d1 c1 b1 a2 b1")
	add("m", 2)
	want("m1 b1")
	add("n", 0)
	want("")
	l.Add(Denial{User: strings.Repeat("u", 2*maxLogged)}, 1, "", now, 1)
	if n := len(l.Reply(1, now).Elems[0].Elems[9].Str); n != maxLogged {
		t.Errorf("a name of %d bytes", n)
	}
}

func TestLogEntryKeepsItsID(t *testing.T) {
	var l Log
	add := func(object string, ms int64) { l.Add(Denial{Object: object}, 1, "", time.UnixMilli(ms), 10) }
	want := func(fields string) {
		t.Helper()
		e := l.Reply(1, time.UnixMilli(9)).Elems[0].Elems[14:]
		if got := fmt.Sprintf("%s %d %s %d %s %d", e[0].Str, e[1].Int, e[2].Str, e[3].Int, e[4].Str, e[5].Int); got != fields {
			t.Errorf("got %s, want %s", got, fields)
		}
	}
	add("a", 1)
	add("b", 2)
	add("a", 3)
	want("entry-id 0 timestamp-created 1 timestamp-last-updated 3")
	l.Reset()
	add("a", 4)
	want("entry-id 2 timestamp-created 4 timestamp-last-updated 4")
}
