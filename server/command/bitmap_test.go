package command_test

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

// bitLines makes random commands on the bits of a few strings of up to size bytes. Some of their arguments are wrong.
type bitLines struct {
	*rand.Rand
	size int
}

func (g bitLines) pick(of ...string) string { return of[g.IntN(len(of))] }
func (g bitLines) key() string              { return g.pick("a", "b", "c") }

// orWrong returns an argument, or seldom a wrong argument.
func (g bitLines) orWrong(arg string) string {
	if g.IntN(40) == 0 {
		return g.pick("", "x", "-1", "#-1", "u64", "i0", "I8", "4294967296", "1.0")
	}
	return arg
}

// below returns a number below n, often near a multiple of 1024, where pages end.
func (g bitLines) below(n int) int {
	i := g.IntN(n)
	if n > 8192 && g.IntN(2) == 0 {
		return max(i&^8191+g.IntN(80)-70, 0)
	}
	return i
}

func (g bitLines) offset() string { return g.orWrong(strconv.Itoa(g.below(8 * g.size))) }

func (g bitLines) index() string {
	n := g.size << (3 * g.IntN(2))
	return g.orWrong(strconv.Itoa(g.below(n) * (1 - 2*g.IntN(2))))
}

func (g bitLines) bitRange() []string {
	return []string{g.index(), g.index(), g.orWrong(g.pick("BIT", "byte")), "x"}[:[]int{0, 1, 2, 2, 3, 3, 3, 3, 3, 4}[g.IntN(10)]]
}

func (g bitLines) fields() (args []string) {
	for range g.IntN(5) {
		kind := g.orWrong(g.pick("i1", "u1", "i5", "u8", "i8", "u31", "i63", "u63", "i64"))
		at := g.pick(g.offset(), g.offset(), "#1", "3")
		n := g.orWrong(g.pick("0", "1", "-1", "127", "-129", "9223372036854775807", "-4611686018427387905", strconv.FormatInt(g.Int64()>>g.IntN(63), 10)))
		args = append(args, [][]string{
			{"GET", kind, at}, {"SET", kind, at, n}, {"INCRBY", kind, at, n}, {"OVERFLOW", g.orWrong(g.pick("wrap", "SAT", "fail")), "incrby", kind, at, n},
		}[g.IntN(4)]...)
	}
	return args
}

func (g bitLines) line() []string {
	key := g.key()
	switch g.IntN(12) {
	case 0, 1:
		return []string{"SETBIT", key, g.offset(), g.orWrong(g.pick("0", "1"))}
	case 2:
		return []string{"GETBIT", key, g.offset()}
	case 3:
		return append([]string{"BITCOUNT", key}, g.bitRange()...)
	case 4, 5:
		return append([]string{"BITPOS", key, g.orWrong(g.pick("0", "1"))}, g.bitRange()...)
	case 6, 7, 8:
		return append([]string{g.pick("BITFIELD", "BITFIELD", "BITFIELD", "BITFIELD_RO"), key}, g.fields()...)
	case 9:
		return []string{"BITOP", g.orWrong(g.pick("and", "OR", "xor", "NOT")), key, g.key(), g.key(), "none"}[:4+g.IntN(3)]
	case 10:
		return [][]string{{"DEL", key}, {"SET", key, g.pick("", "12", "\xff\xff\xff")}, {"SADD", key, "m"}, {"EXPIREAT", key, "9000000000"}}[g.IntN(4)]
	}
	return []string{g.pick("GET", "GET", "EXPIRETIME"), key}
}

func TestBitmapsAgainstRedis(t *testing.T) {
	r, s := startRedis(t), newStore(t)
	seed := testseed.First()
	g := bitLines{rand.New(rand.NewPCG(seed, 2)), 20}
	for i := range testseed.Sample(10_000) {
		args := g.line()
		if want, got := r.do(args...), s.do(args...); show(want) != show(got) {
			t.Fatalf("seed %d, round %d: %q\nredis %q\nrondo %q", seed, i, args, show(want), show(got))
		}
	}
}

func TestBitWritesThatChangeNothing(t *testing.T) {
	tell(t, "SETBIT k 9 1\nSETBIT k 9 1 -> :1").unchanged(t)
	tell(t, "SETBIT k 9 1\nBITFIELD k SET u1 9 1 INCRBY u4 0 0 -> *2 :1 :0").unchanged(t)
	tell(t, "BITOP AND k none -> :0").unchanged(t)
}

func TestBitOperationsOfRedis8(t *testing.T) {
	for operation, want := range map[string]string{"DIFF": "$2 \x04\x00", "DIFF1": "$2 \x08\x61", "ANDOR": "$2 \x63\x00", "ONE": "$2 \x0c\x61"} {
		tell(t, "SET x g\nSET y ca\nSET z i\nBITOP "+operation+" k x y z -> :2\nGET k -> "+want)
	}
}

// The sources are plain, paged, sparse and missing, and end in different pages.
func TestBitOperationsOnPages(t *testing.T) {
	s, r := newStore(t), rand.NewChaCha8([32]byte{})
	noise := func(n int) string {
		b := make([]byte, n)
		_, _ = r.Read(b) // it cannot fail
		return string(b)
	}
	s.do("SET", "plain", noise(21000))
	s.do("SETRANGE", "dense", "0", noise(30001))
	s.do("SETRANGE", "sparse", "25000", noise(1500))
	s.do("SETRANGE", "sparse", "2000", noise(9))
	for operation, of := range map[string]func(first bool, others int) bool{
		"AND":   func(first bool, others int) bool { return first && others == 2 },
		"OR":    func(first bool, others int) bool { return first || others > 0 },
		"XOR":   func(first bool, others int) bool { return first != (others == 1) },
		"DIFF":  func(first bool, others int) bool { return first && others == 0 },
		"DIFF1": func(first bool, others int) bool { return !first && others > 0 },
		"ANDOR": func(first bool, others int) bool { return first && others > 0 },
		"ONE":   func(first bool, others int) bool { return first && others == 0 || !first && others == 1 },
	} {
		for _, line := range []string{"plain dense sparse", "sparse plain dense", "dense none sparse"} {
			var sources []string
			for _, key := range words(line) {
				sources = append(sources, s.do("GET", key).Str)
			}
			s.do(words("BITOP " + operation + " k " + line)...)
			got := s.do("GET", "k").Str
			if len(got) != 30001 {
				t.Fatalf("%s of %s has %d bytes", operation, line, len(got))
			}
			for at := range 8 * len(got) {
				if want := of(bitOf(sources[0], at) == 1, bitOf(sources[1], at)+bitOf(sources[2], at)); want != (bitOf(got, at) == 1) {
					t.Fatalf("%s of %s: bit %d is wrong", operation, line, at)
				}
			}
		}
	}
}

func bitOf(s string, at int) int {
	if at/8 >= len(s) {
		return 0
	}
	return int(s[at/8] >> (7 - at%8) & 1)
}

func TestCountsAndSearchesKeepFewPages(t *testing.T) {
	p := newPartition(t, 1000)
	p.do("SETRANGE k 0 " + strings.Repeat("\xff", 300<<10))
	p.do("SETBIT k 2000003 0")
	for line, want := range map[string]int64{
		"BITCOUNT k": 8*300<<10 - 1, "BITCOUNT k 3 -9000 BIT": 8*300<<10 - 9003, "BITPOS k 0": 2000003, "BITPOS k 0 5000 200000": -1,
	} {
		a := p.attempt(p.parser.queue(words(line))[0], showing{})
		if kept := len(a.view.Keys[0].Elements); a.reply.Int != want || kept > 8 {
			t.Errorf("%s returns %d, want %d, and keeps %d pages", line, a.reply.Int, want, kept)
		}
	}
}

func TestBitFieldSaturatesAtTheLowestInteger(t *testing.T) {
	tell(t, "BITFIELD k OVERFLOW SAT SET i8 0 -9223372036854775808 GET i8 0 -> *2 :0 :-128")
}
