//go:build blackbox

package differential

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// TestPayloadsThereAndBack takes DIFF_VALUES random values of DIFF_SEED from redis-server to Rondo and back, by DUMP and RESTORE. One value in
// ten also makes the trip by MIGRATE. Ordinary commands read the value at each stop, so package rdb is not its own judge.
func TestPayloadsThereAndBack(t *testing.T) {
	values := harness.Number(t, "DIFF_VALUES", 10_000, 200)
	seed := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed))
	for _, port := range []Port{Default, Ring} {
		t.Run(port.String(), func(t *testing.T) {
			t.Parallel()
			pair := startPair(t, port, "--operation-timeout", "30s")
			redis, rondo := payloadServer{t, harness.Dial(t, pair.Redis), pair.Redis}, payloadServer{t, harness.Dial(t, pair.Rondo), pair.Rondo}
			redis.do("CONFIG", "SET", "sanitize-dump-payload", "yes")
			for n := 0; n < values && !t.Failed(); n++ {
				v := randomValue{rand.New(rand.NewPCG(seed, uint64(n))), fmt.Sprint("value", n)}
				writes, read := v.commands()
				for _, args := range writes {
					redis.do(args...)
				}
				wanted := map[payloadServer]string{redis: redis.show(read)}
				reads := map[payloadServer][]string{redis: read, rondo: read}
				if read[0] == "XINFO" { // only Redis judges the groups, after the way back
					reads[rondo] = []string{"XRANGE", v.key, "-", "+"}
				}
				wanted[rondo] = redis.show(reads[rondo])
				check := func(where string, at payloadServer) {
					if got, want := at.show(reads[at]), wanted[at]; got != want {
						t.Errorf("DIFF_SEED=%d, %s %s:\n got %.600q\nwant %.600q", seed, v.key, where, got, want)
					}
				}
				rondo.do("RESTORE", v.key, "0", redis.do("DUMP", v.key).Text)
				check("in Rondo", rondo)
				redis.do("RESTORE", v.key, "0", rondo.do("DUMP", v.key).Text, "REPLACE")
				check("back in Redis", redis)
				if n%10 == 0 {
					redis.migrate(v.key, rondo, "REPLACE")
					rondo.migrate(v.key, redis)
					check("after MIGRATE", redis)
				}
				if left := rondo.do("DEL", v.key).Text; (left == "0") != (n%10 == 0) {
					t.Errorf("DEL %s: %s", v.key, left)
				}
				redis.do("DEL", v.key)
			}
		})
	}
}

type payloadServer struct {
	t    *testing.T
	conn *harness.Conn
	addr string
}

func (s payloadServer) do(args ...string) Reply {
	s.t.Helper()
	reply, err := Parse([]byte(s.conn.Do(args...)))
	if err != nil || reply.isError() {
		s.t.Fatalf("%.80q: %s, %v", args[:2], reply.Text, err)
	}
	return reply
}

func (s payloadServer) migrate(key string, to payloadServer, options ...string) {
	host, port, _ := net.SplitHostPort(to.addr)
	s.do(append([]string{"MIGRATE", host, port, key, "0", "30000"}, options...)...)
}

// show returns the reply of a read in a form that does not depend on the order of a hash or a set.
func (s payloadServer) show(read []string) string {
	reply := s.do(read...)
	if read[0] == "XINFO" {
		// The sizes of the radix tree depend on how the entries were packed.
		return withoutFields(reply, "radix-tree-keys", "radix-tree-nodes").key()
	}
	for i := 1; read[0] == "ZRANGE" && i < len(reply.Elems); i += 2 { // Redis 7.0 prints the same score with more digits
		if score, err := strconv.ParseFloat(reply.Elems[i].Text, 64); err == nil {
			reply.Elems[i].Text = strconv.FormatFloat(score, 'g', 17, 64)
		}
	}
	size, unordered := map[string]int{"HGETALL": 2, "SMEMBERS": 1}[read[0]]
	if !unordered {
		return reply.key()
	}
	var parts []string
	for part := range slices.Chunk(reply.Elems, size) {
		parts = append(parts, Reply{Mark: '*', Elems: part}.key())
	}
	slices.Sort(parts)
	return strings.Join(parts, " ")
}

// randomValue makes values on both sides of the limits at which Redis changes an encoding.
type randomValue struct {
	*rand.Rand
	key string
}

// commands returns the commands that make the value, and one that reads all of it.
func (v randomValue) commands() (writes [][]string, read []string) {
	n, style := 1+v.IntN(12), v.IntN(4)
	if v.IntN(20) == 0 {
		n = 1 + v.IntN(700)
	}
	repeat := func(name string, parts ...func() string) [][]string {
		args := []string{name, v.key}
		for range n {
			for _, part := range parts {
				args = append(args, part())
			}
		}
		return [][]string{args}
	}
	text := func() string { return v.text(v.IntN(style + 1)) }
	switch v.IntN(6) {
	case 0:
		return [][]string{{"SET", v.key, v.text(style)}}, []string{"GET", v.key}
	case 1:
		return repeat("RPUSH", text), []string{"LRANGE", v.key, "0", "-1"}
	case 2:
		return repeat("SADD", text), []string{"SMEMBERS", v.key}
	case 3:
		return repeat("ZADD", v.score, text), []string{"ZRANGE", v.key, "0", "-1", "WITHSCORES"}
	case 4:
		return v.stream(n, text), []string{"XINFO", "STREAM", v.key, "FULL", "COUNT", "0"}
	default:
		return repeat("HSET", text, text), []string{"HGETALL", v.key}
	}
}

// stream returns the commands that make a stream with deleted and trimmed entries, and with groups.
func (v randomValue) stream(n int, text func() string) (writes [][]string) {
	do := func(args ...string) { writes = append(writes, args) }
	var ids []string
	for ms := uint64(0); len(ids) < n; {
		ms += 1 + v.Uint64()>>(12+v.IntN(52))
		ids = append(ids, fmt.Sprint(ms, "-", v.Uint64()>>v.IntN(64)))
		fields := [][]string{{"a", text()}, {"a", text(), "b", text()}, {text(), text()}}[v.IntN(3)]
		do(append([]string{"XADD", v.key, ids[len(ids)-1]}, fields...)...)
	}
	for g := range v.IntN(3) {
		group := fmt.Sprint(g, text())
		do("XGROUP", "CREATE", v.key, group, []string{"0", "$", ids[v.IntN(n)]}[v.IntN(3)])
		for range v.IntN(4) {
			do("XREADGROUP", "GROUP", group, text(), "COUNT", fmt.Sprint(1+v.IntN(n)), "STREAMS", v.key, ">")
			do("XACK", v.key, group, ids[v.IntN(n)])
			do("XCLAIM", v.key, group, text(), "0", ids[v.IntN(n)])
		}
	}
	for range v.IntN(3) {
		do("XDEL", v.key, ids[v.IntN(n)])
	}
	if v.IntN(3) == 0 {
		do("XTRIM", v.key, "MAXLEN", fmt.Sprint(v.IntN(n)))
	}
	return writes
}

// text returns an integer, a few bytes, a text that compresses, or a text with a length at which an encoding changes.
func (v randomValue) text(style int) string {
	switch style {
	case 0:
		return strconv.FormatInt(int64(v.Uint64())>>v.IntN(64), 10)
	case 1:
		b := make([]byte, v.IntN(12))
		for i := range b {
			b[i] = byte(v.Uint32())
		}
		return string(b)
	case 2:
		return strings.Repeat(v.text(1), v.IntN(30))
	}
	return strings.Repeat("x", []int{62, 62, 62, 124, 124, 252, 4094, 16377}[v.IntN(8)]+v.IntN(4))
}

func (v randomValue) score() string {
	return []string{v.text(0), "inf", "-inf", "1", fmt.Sprint(v.NormFloat64()), fmt.Sprint(v.Float64() * 1e300)}[v.IntN(6)]
}
