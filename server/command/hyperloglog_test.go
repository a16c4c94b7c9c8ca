package command_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/testseed"
)

// twins sends commands to redis-server and to Rondo.
type twins struct {
	t     *testing.T
	redis *redis
	rondo *store
}

func newTwins(t *testing.T) twins { return twins{t, startRedis(t), newStore(t)} }

// same fails unless both give the same reply, which it returns.
func (w twins) same(args ...string) resp.Value {
	w.t.Helper()
	want, got := w.redis.do(args...), w.rondo.do(args...)
	if show(want) != show(got) {
		w.t.Fatalf("%.60q\nredis %.400q\nrondo %.400q", args[:min(len(args), 16)], show(want), show(got))
	}
	return got
}

func (w twins) sameLines(lines string) {
	w.t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		w.same(words(strings.TrimSpace(line))...)
	}
}

func TestHyperLogLogReplies(t *testing.T) {
	newTwins(t).sameLines(`
		PFCOUNT h
		PFADD h
		PFADD h
		GET h
		EXPIREAT h 99999999999
		PFADD h a b c _
		PFADD h a
		GET h
		PFMERGE h
		EXPIRETIME h
		TYPE h
		PFADD g c d
		PFCOUNT h g no h
		PFMERGE m h no g g
		GET m
		PFMERGE empty no
		GET empty
		RENAME m n
		PFCOUNT n
		SET n 12
		PFADD n
		PFCOUNT n
		INCR n
		SADD s a
		PFADD s a
		PFCOUNT h s n
		PFMERGE h n s
		PFMERGE s h
		DEL h
		PFADD h z
		PFCOUNT h
		EXPIRETIME h`)
}

// Counts and bytes are Redis's while a value grows from sparse to dense, and each server continues the other's value.
func TestHyperLogLogGrowsAsInRedis(t *testing.T) {
	w, r := newTwins(t), rand.New(rand.NewPCG(testseed.First(), 1))
	largest := testseed.Size(40_000, 4000)
	for batch := 1; batch < largest; batch += 1 + batch/8 {
		add := []string{"PFADD", "h"}
		for range batch {
			add = append(add, fmt.Sprintf("%0*x", r.IntN(26), r.Uint64()>>r.IntN(56)))
		}
		w.same(add...)
		w.same(add[:3]...)
		theirs, ours := w.redis.do("GET", "h").Str, w.rondo.do("GET", "h").Str
		// Redis may divide five equal registers into other runs. In a dense value only its cached count differs.
		if (batch < 8 || len(theirs) > 3000 && len(ours) > 3000) && theirs[:8]+theirs[16:] != ours[:8]+ours[16:] {
			t.Fatalf("after %d elements more: %d bytes of Redis differ from %d of Rondo", batch, len(theirs), len(ours))
		}
		if len(ours) < 2900 && len(theirs) > 3000 || len(theirs) < 2900 && len(ours) > 3000 {
			t.Fatalf("%d bytes in Redis, %d in Rondo", len(theirs), len(ours))
		}
		count := w.same("PFCOUNT", "h")
		if r.IntN(2) == 0 {
			w.rondo.do("SET", "h", w.redis.do("GET", "h").Str)
			w.redis.do("SET", "h", ours)
			if moved := w.same("PFCOUNT", "h"); moved.Int != count.Int {
				t.Fatalf("the count %d became %d", count.Int, moved.Int)
			}
		}
		w.same("PFADD", "small", add[2]+"!")
		w.same("PFCOUNT", "h", "small")
		w.same("PFMERGE", "union", "small", "h")
		w.same("PFCOUNT", "union")
	}
}

func TestHyperLogLogDamaged(t *testing.T) {
	const stale = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x80"
	const sparse, dense = "HYLL\x01" + stale, "HYLL\x00" + stale
	w := newTwins(t)
	for _, value := range []string{
		"", "HYLL", sparse[:15], "hyll" + sparse[4:] + "\x7f\xff", "HYLL\x02" + stale + "\x7f\xff",
		sparse, sparse + "\x7f\xfe", sparse + "\x7f\xff\x00", sparse + "\x7f\xfe\x81", sparse + "\x7f\xfe\xfc", sparse + strings.Repeat("\x7f\xff", 1000),
		dense, dense + strings.Repeat("\x00", 12287), dense + strings.Repeat("\x00", 12289), dense + strings.Repeat("\x00", 12288),
		dense + strings.Repeat("\x33\x01\x00", 4096),                            // a quarter of the registers have the greatest rank
		dense + strings.Repeat("\xb3\xe7\x79", 4096),                            // the others are high too, so that tau counts
		dense + strings.Repeat("\xff\x01\x00", 4096),                            // ranks that no element has
		"HYLL\x01\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00" + "\x7f\xff",     // a wrong count
		"HYLL\x01\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00\x00" + "\x7f\xff\x00", // which hides damage
	} {
		w.same("SET", "h", value)
		w.sameLines("PFADD h \n PFCOUNT h no \n PFMERGE to h \n PFCOUNT h \n DEL to")
	}
	for _, runs := range []string{"", "\x7f", "\x7f\xfe"} {
		w.rondo.do("SET", "h", sparse+runs)
		if got := w.rondo.do("PFADD", "h", "a"); got.Str != string(resp.ErrDamagedHyperLogLog) {
			t.Errorf("PFADD to the runs %q: %s", runs, show(got))
		}
	}
}

func TestTransactionHoldsOneHyperLogLog(t *testing.T) {
	s := newStore(t)
	var lines [][]string
	for i := range 300 {
		lines = append(lines, []string{"PFADD", "h", fmt.Sprint(i)})
	}
	s.run(command.NewMulti(s.queue(lines...), nil))
	held := 0
	for _, c := range s.last.Changes {
		held += len(c.Bytes)
	}
	if n := s.do("PFCOUNT", "h").Int; held > 10_000 || n < 290 {
		t.Errorf("the changes hold %d bytes, and the count is %d", held, n)
	}
}
