package command_test

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/testseed"
)

// oddStreamLines have unusual or wrong arguments, often several: which error comes first matters too.
const oddStreamLines = `SET str v; XADD s 0-0 a b; XADD s 0 a b; XADD s 0-* a b; XADD s 5 a b; XADD s 5-* a b; XADD s 4-* a b; XADD s 5-1 a b
	XADD s - a b; XADD s + a b; XADD s 6- a b; XADD s -6 a b; XADD s +6 a b; XADD s 08-01 a b; XADD s 9--0 a b; XADD s *-* a b; XADD s 9-1-* a b
	XADD s * a b c; XADD s 0-0 a b c; XADD s MAXLEN 1 *; XADD s NOMKSTREAM NOMKSTREAM MAXLEN; XADD s MAXLEN ~ 1; XADD s NOMKSTREAM MAXLEN ~
	XADD s MAXLEN x * a b; XADD s MAXLEN -1 * a b; XADD s MAXLEN 1 MINID 1 * a b; XADD s MINID - * a b; XADD s MINID 1-* * a b
	XADD s LIMIT 1 * a b; XADD s LIMIT 0 * a b; XADD s MAXLEN 9 LIMIT 1 * a b; XADD s MAXLEN ~ 9 LIMIT -1 * a b; XADD s MAXLEN ~ 9 LIMIT x * a b
	XADD no NOMKSTREAM * a b; XADD no NOMKSTREAM 0-0 a b; XADD str * a b; XADD s LIMIT 5 MAXLEN ~ 99 11 a b
	XADD m 18446744073709551615-18446744073709551615 a b; XADD m * a b; XADD m 1-1 a b; XADD no 18446744073709551616 a b
	XADD n 99999999999999-18446744073709551615 a b; XADD n * a b; XADD n * a b
	XTRIM s LIMIT 0; XTRIM s LIMIT 5; XTRIM s x 5; XTRIM s MAXLEN 99 x; XTRIM s MAXLEN 99 NOMKSTREAM; XTRIM s MAXLEN ~; XTRIM s MAXLEN = 99 LIMIT 0
	XTRIM no MAXLEN x; XTRIM no MAXLEN 0; XTRIM no MINID 5; EXISTS no; XTRIM str MAXLEN x; XDEL str x; XDEL no x; XDEL s 6 x; XDEL s -; XDEL s 5 5 5-0
	XRANGE str x y; XRANGE s (- +; XRANGE s - (+; XRANGE s (18446744073709551615-18446744073709551615 +; XRANGE s - (0-0; XRANGE s (5 (8; XRANGE s + -
	XRANGE s ( +; XRANGE s 5-* +; XRANGE s - + COUNT 0; XRANGE no - + COUNT 0; XRANGE s - + COUNT -1; XRANGE s - + COUNT x; XRANGE s - + COUNT
	XRANGE s - + COUNT 0 COUNT 1; XRANGE s - + COUNT 9223372036854775807; XREVRANGE s x (0-0; XRANGE m + +
	XSETID no 1; XSETID no x; XSETID s 1; XSETID s +; XSETID s 99 ENTRIESADDED -1; XSETID s 99 ENTRIESADDED x; XSETID s 99 ENTRIESADDED 1
	XSETID s 1 ENTRIESADDED 1; XSETID s 99 ENTRIESADDED; XSETID s 99 MAXDELETEDID 100; XSETID s 99 MAXDELETEDID x; XSETID s 99 MAXDELETEDID 0
	XINFO STREAM s; XINFO STREAM no; XINFO STREAM str; OBJECT ENCODING s
	XREAD STREAMS s s 0; XREAD COUNT 1 BLOCK 0; XREAD COUNT x STREAMS s 0; XREAD BLOCK 1.5 STREAMS s 0; XREAD BLOCK -1 STREAMS s 0; XREAD STREAMS s >
	XREAD STREAMS s -; XREAD STREAMS str s 0 x; XREAD STREAMS s str x 0; XREAD GROUP a b STREAMS s 0; XREAD NOACK STREAMS s 0; XREAD x STREAMS s 0
	XREAD COUNT 1 STREAMS; XREAD COUNT -1 STREAMS s no s 0 0 6; XREAD STREAMS m 18446744073709551615-18446744073709551615; XREAD STREAMS m $`

// showStream is show without the figures of Redis's radix tree.
func showStream(v resp.Value) string {
	if len(v.Elems) > 6 && v.Elems[2].Str == "radix-tree-keys" {
		v = resp.Array(append(v.Elems[:2:2], v.Elems[6:]...)...)
	}
	return show(v)
}

func TestOddStreamArgumentsEqualRedis(t *testing.T) {
	r, s := startRedis(t), newStore(t)
	for _, line := range strings.FieldsFunc(oddStreamLines, func(c rune) bool { return c == ';' || c == '\n' }) {
		args := strings.Fields(line)
		if want, got := showStream(r.do(args...)), showStream(s.do(args...)); got != want {
			t.Errorf("%s\nredis %s\nrondo %s", line, want, got)
		}
	}
}

// entryLine returns a command on entries. Its ids lie around now.
func entryLine(r *rand.Rand, now int) []string {
	forms := []string{
		"XADD K NEW f N", "XADD K NEW f N g N", "XADD K NEW f N", "XADD K NEW f N", "XADD K MAXLEN N NEW f N", "XADD K NOMKSTREAM MINID ID NEW f N",
		"XTRIM K MAXLEN N", "XTRIM K MINID = ID", "XDEL K ID ID ID", "XLEN K", "XRANGE K ID +", "XRANGE K - ID COUNT N", "XREVRANGE K ID ID",
		"XREVRANGE K + - COUNT N", "XREAD COUNT N STREAMS K K ID ID", "XSETID K ID", "XSETID K ID ENTRIESADDED N", "XINFO STREAM K",
		"COPY K c REPLACE", "XINFO STREAM c",
	}
	args := strings.Fields(forms[r.IntN(len(forms))])
	for i, a := range args {
		switch a {
		case "K":
			args[i] = []string{"a", "a", "b"}[r.IntN(3)]
		case "N":
			args[i] = strconv.Itoa(r.IntN(9))
		case "ID":
			args[i] = strconv.Itoa(max(now+2-r.IntN(12), 0)) + []string{"", "-0", "-1"}[r.IntN(3)]
		case "NEW":
			args[i] = strconv.Itoa(max(now-r.IntN(3), 0)) + []string{"", "-*", "-*", "-1"}[r.IntN(4)]
		}
	}
	return args
}

// Random commands on entries get Redis's replies, alone and in transactions.
func TestEntriesEqualRedis(t *testing.T) {
	redis, s := startRedis(t), newStore(t)
	r := rand.New(rand.NewPCG(testseed.First(), 6))
	rounds := testseed.Size(1500, 300)
	for round := range rounds {
		if round%100 == 0 {
			redis.do("FLUSHALL")
			s.rows = map[string][]byte{}
		}
		lines := make([][]string, 1+r.IntN(4))
		for i := range lines {
			lines[i] = entryLine(r, round%100/2)
		}
		var got []resp.Value
		if len(lines) == 1 {
			got = append(got, s.do(lines[0]...))
		} else {
			got = s.run(command.NewMulti(s.queue(lines...), nil)).Elems
		}
		for i, line := range lines {
			if want := showStream(redis.do(line...)); showStream(got[i]) != want {
				t.Fatalf("round %d, %d of %q\nredis %s\nrondo %s", round, i, lines, want, showStream(got[i]))
			}
		}
	}
}

// Redis trims whole nodes of 100 entries with ~. Here it trims exactly, up to the limit.
func TestRoughTrim(t *testing.T) {
	tell(t, `
		XADD s 1 a b
		XADD s 2 a b
		XADD s 3 a b
		XADD s 4 a b
		XADD s MAXLEN ~ 0 LIMIT 1 5 a b
		XLEN s -> :4
		XTRIM s MINID ~ 9 LIMIT 2 -> :2
		XTRIM s MAXLEN ~ 1 LIMIT 0 -> :1
		XRANGE s - + -> *1 *2 $3 5-0 *2 $1 a $1 b`)
}
