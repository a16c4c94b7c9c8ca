package command_test

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/command"
)

// Wrong arguments get the error that Redis gives, also where several are wrong.
func TestGroupErrorsAsInRedis(t *testing.T) {
	r, s := startRedis(t), newStore(t)
	for _, line := range strings.FieldsFunc(groupMistakes, func(c rune) bool { return c == '\n' || c == ';' }) {
		args := strings.Fields(line)
		if want, got := show(r.do(args...)), show(s.do(args...)); got != want {
			t.Errorf("%s\nredis %s\nrondo %s", line, want, got)
		}
	}
}

const groupMistakes = `xgroup create s g $; xgroup create s g bad; xgroup create s g bad mkstream; exists s; xgroup create s g $ foo
	xgroup create s g $ entriesread; xgroup create s g $ entriesread x; xgroup create s g $ entriesread -2
	xgroup create s g $ mkstream mkstream mkstream mkstream; xgroup create s g $ mkstream mkstream mkstream; xgroup create s g $ entriesread 3
	xgroup create s g bad; xgroup create s h -; xgroup create s h +; xgroup create s h (1; xgroup create s h 1-*; xgroup create s h 5
	xgroup setid s h +; xinfo groups s; xgroup setid s h -; xgroup setid s h bad; xgroup setid s no bad; xgroup setid s h 0 mkstream
	xgroup setid s h 0 entriesread 1 entriesread 2; xgroup setid no h 0 entriesread 1 entriesread 2; xgroup setid no h 0
	xgroup destroy no g; xgroup destroy s no; xgroup destroy s h; xgroup createconsumer s no c; xgroup delconsumer s no c; xgroup delconsumer s g c
	xinfo consumers s no; xinfo consumers no no; xinfo groups no; xinfo stream no x; xinfo stream s x; xinfo stream s full count
	xinfo stream s full count x; xinfo stream s full x 1
	set t 1; xgroup create t g $ foo; xgroup create t g bad; xgroup destroy t g; xack t g 1; xpending t g; xinfo groups t; xclaim t g c x 1
	xreadgroup group g c streams no >; xreadgroup group g c streams t bad; xreadgroup group no c streams s bad; xreadgroup group g c streams s bad
	xreadgroup group g c streams s $; xreadgroup group g c streams s -; xreadgroup group g c streams s no bad >; xreadgroup group g c streams s s >
	xadd s 1 f v; xreadgroup group g c streams s no > >; xpending s g
	xreadgroup group g c streams s 18446744073709551615-18446744073709551615
	xpending s g -; xpending s g - +; xpending s g - + x; xpending s g bad + x; xpending s g idle x - + 1; xpending s g idle 1 - +
	xpending s g - + 1 no d e; xpending s g - + 1 c d e f; xpending s g - + -1; xpending s g (- + 10; xpending s g - (0-0 10; xpending s g 2 1 10
	xpending no g - + 10; xpending no g bad + 10; xpending s no
	xack no g bad; xack s no bad; xack s g 1 bad; xack s g -; xpending s g
	xclaim no g c x 1; xclaim s g c x 1; xclaim s g c 0 bad; xclaim s g c 0 idle 5; xclaim s g c 0 1 idle x; xclaim s g c 0 1 time x
	xclaim s g c 0 1 retrycount x; xclaim s g c 0 1 lastid x; xclaim s g c 0 1 lastid
	xautoclaim no g c x 0; xautoclaim no g c 0 bad; xautoclaim no g c 0 0 count 0; xautoclaim no g c 0 0 count x; xautoclaim no g c 0 0 count
	xautoclaim s g c 0 0 count 576460752303423488; xautoclaim no g c 0 0 count 576460752303423487; xautoclaim no g c 0 0
	xautoclaim s g c 0 (18446744073709551615-18446744073709551615
	del s; xgroup create s g 0 mkstream; xgroup destroy s g; type s`

// As in Redis 7.2, every attempt to read or claim creates the consumer and resets idle. Only a success resets inactive.
func TestConsumerTimes(t *testing.T) {
	const info = "XINFO CONSUMERS s g -> *1 *8 $4 name $1 c $7 pending "
	s := tell(t, `
		XGROUP CREATE s g 0 MKSTREAM
		XREADGROUP GROUP g c STREAMS s > -> *-1
		wait 30
		`+info+`:0 $4 idle :30 $8 inactive :-1
		XADD s 1 f v
		XREADGROUP GROUP g c STREAMS s >
		wait 2000
		XCLAIM s g c 2001 1 -> *0
		wait 5
		`+info+`:1 $4 idle :5 $8 inactive :2005
		XPENDING s g IDLE 2006 - + 1 -> *0
		XPENDING s g IDLE 2005 - + 1 -> *1 *4 $3 1-0 $1 c :2005 :1
		XAUTOCLAIM s g c 2005 0 JUSTID -> *3 $3 0-0 *1 $3 1-0 *0
		wait 999
		`+info+`:1 $4 idle :999 $8 inactive :999
		XREADGROUP GROUP g c STREAMS s > -> *-1`)
	s.unchanged(t) // an empty poll writes only once a second
}

func TestEventsOfGroups(t *testing.T) {
	s := newStore(t)
	for _, step := range [][2]string{
		{"XGROUP CREATE s g 0 MKSTREAM", "s new, s xgroup-create"},
		{"XADD s 1 f v", "s xadd"},
		{"XREADGROUP GROUP g c STREAMS s >", "s xgroup-createconsumer"},
		{"XREADGROUP GROUP g c STREAMS s 0", ""},
		{"XCLAIM s g d 0 1", "s xgroup-createconsumer"},
		{"XAUTOCLAIM s g e 0 0", "s xgroup-createconsumer"},
		{"XACK s g 1", ""},
		{"XGROUP CREATECONSUMER s g f", "s xgroup-createconsumer"},
		{"XGROUP CREATECONSUMER s g f", ""},
		{"XGROUP DELCONSUMER s g f", "s xgroup-delconsumer"},
		{"XGROUP DELCONSUMER s g f", ""},
		{"XGROUP SETID s g 1", "s xgroup-setid"},
		{"XGROUP DESTROY s g", "s xgroup-destroy"},
		{"XGROUP DESTROY s g", ""},
	} {
		if got := s.eventsOf(step[0], command.EventStream|command.EventNew|command.EventGeneric); got != step[1] {
			t.Errorf("%s causes %q, want %q", step[0], got, step[1])
		}
	}
}
