package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

func sealed(body string) string { return string(rdb.AppendFooter([]byte(body), 0, rdb.VersionRedis70)) }

// A value of each type goes to Redis and back, over a key of another type.
func TestPayloadsOfEachType(t *testing.T) {
	r := startRedis(t)
	for _, x := range everyType {
		if x.name == "bloom" {
			continue // only Rondo can load its filters
		}
		s := newStore(t)
		s.do(words(x.set)...)
		r.do("RESTORE", "k", "0", s.do("DUMP", "k").Str, "REPLACE")
		s.do("DEL", "k")
		s.do("HSET", "k", "old", "1")
		s.do("RESTORE", "k", "5000", r.do("DUMP", "k").Str, "REPLACE")
		if read := words(x.show); !agree(read, r.do(read...), s.do(read...)) {
			t.Errorf("%s in Redis: %s", x.name, show(r.do(read...)))
		}
		if got := show(s.do(words(x.show)...)) + show(s.do("PTTL", "k")); got != x.shown+":5000" {
			t.Errorf("%s: %s", x.name, got)
		}
	}
}

func TestRestoreRepliesAsRedis(t *testing.T) {
	r, s := startRedis(t), newStore(t)
	payloads := map[string]string{
		"GOOD": sealed("\x00\x01a"), "TAIL": sealed("\x00\x01abc"), "NONE": sealed(""), "EMPTY": sealed("\x02\x00"), "TWICE": sealed("\x02\x02\x01a\x01a"),
		"BLANK": sealed("\x00\x00"), "NAN": sealed("\x05\x01\x01a\x01\x00\x00\x00\x00\x00\xf8\x7f"),
	}
	for line := range strings.SplitSeq("k x x,k -1 x,k 0 x,k 0 NONE,k 0 EMPTY,k 0 TWICE,k 0 NAN,k 5 GOOD ABSTTL,k 0 TAIL,k x x,k 0 x foo,k 0 x REPLACE,"+
		"k 0 GOOD IDLETIME -1,k 0 GOOD IDLETIME x,k 0 GOOD IDLETIME,k 0 GOOD FREQ 256,k 0 GOOD FREQ 1 IDLETIME 1,k 0 GOOD IDLETIME 1 FREQ 1,"+
		"k 0 BLANK REPLACE FREQ 255 FREQ 0,k 9000000000000 GOOD replace absttl idletime 5,k 0 GOOD REPLACE,k 5 GOOD REPLACE ABSTTL", ",") {
		args := words("RESTORE " + line)
		if p, ok := payloads[args[3]]; ok {
			args[3] = p
		}
		for _, args := range [][]string{args, {"GET", "k"}, {"PEXPIRETIME", "k"}} {
			if got, want := show(s.do(args...)), show(r.do(args...)); got != want {
				t.Errorf("RESTORE %s, %s: %s, Redis %s", line, args[0], got, want)
			}
		}
	}
}

func TestRestoreOfFieldsThatExpire(t *testing.T) {
	s := tell(t, "HSET k a 1 b 2 c 3\nHPEXPIRE k 100 FIELDS 1 a\nHPEXPIRE k 300 FIELDS 1 b\nHSETEX gone PX 100 FIELDS 1 a 1")
	payload, gone := s.do("DUMP", "k").Str, s.do("DUMP", "gone").Str
	s.forwardTime(200)
	s.do("RESTORE", "new", "0", payload)
	s.do("RESTORE", "k", "0", gone, "REPLACE")
	if got := show(s.do(words("HPTTL new FIELDS 3 a b c")...)) + show(s.do("EXISTS", "k")); got != "*3 :-2 :100 :-1:0" {
		t.Error(got)
	}
}

func TestRestoreLimitAndEvents(t *testing.T) {
	s := newStore(t)
	for _, step := range []struct{ ttl, want string }{{"0", "[new restore]"}, {"9000000000000", "[new restore]"}, {"1", "[del]"}, {"1", "[]"}} {
		s.table = corecmd.NewTable(command.Limits{MaxString: 3, Events: func() command.EventClass { return command.EventGeneric | command.EventNew }})
		op, _ := s.parse(byteArgs([]string{"RESTORE", "k", step.ttl, sealed("\x00\x03abc"), "REPLACE", "ABSTTL"}))
		s.run(op)
		var names []string
		for _, e := range op.Events() {
			names = append(names, e.Name)
		}
		if fmt.Sprint(names) != step.want {
			t.Errorf("TTL %s: %v, want %s", step.ttl, names, step.want)
		}
	}
	if got := s.do("RESTORE", "k", "0", sealed("\x00\x04abcd")); got.Str != string(resp.ErrPayloadSize) {
		t.Error(show(got))
	}
}

// proto-max-bulk-len limits each element of a payload, as it limits each argument of SADD.
func TestRestoreLimitsElementsNotCollections(t *testing.T) {
	s := newStore(t)
	s.table = corecmd.NewTable(command.Limits{MaxString: 3})
	add := []string{"SADD", "ids"}
	for i := range 1000 {
		add = append(add, fmt.Sprint(i))
	}
	s.do(add...)
	got := s.do("RESTORE", "copy", "0", s.do("DUMP", "ids").Str)
	if n := s.do("SCARD", "copy").Int; n != 1000 {
		t.Errorf("%s, and %d members", show(got), n)
	}
	got = s.do("RESTORE", "long", "0", sealed("\x02\x01\x04abcd"))
	if got.Str != string(resp.ErrPayloadSize) {
		t.Error(show(got))
	}
}
