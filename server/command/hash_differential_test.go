package command_test

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/testenv"
	"github.com/rondokv/rondo/test/testseed"
)

// fieldTime draws the time of a field's expiry: past or far away, or a wrong one.
func (g *generator) fieldTime(relative, seconds bool) string {
	unit := int64(1)
	if seconds {
		unit = 1000
	}
	if g.IntN(6) == 0 {
		return pick(g, "0", "-1", "x", "", "99999999999999", "9223372036854775807", "9223372036854775808", "70368744177664", "70368744177663")
	}
	if relative {
		return pick(g, "0", strconv.FormatInt(g.far()/unit, 10))
	}
	return pick(g, "1", strconv.FormatInt((g.now()+g.far())/unit, 10))
}

// fieldsOf draws FIELDS numfields field ..., each field with so many values.
func (g *generator) fieldsOf(values int) []string {
	n := 1 + g.IntN(3)
	args := []string{pick(g, "FIELDS", "fields"), strconv.Itoa(n)}
	if g.IntN(15) == 0 {
		args[1] = pick(g, "0", "-1", "x", "1", "2", "3", "99999999999", "2147483647")
	}
	if g.IntN(40) == 0 {
		args[0] = "FOO"
	}
	for range n {
		args = append(args, pick(g, "f", "g", "h"))
		for range values {
			args = append(args, pick(g, "1", "-7", "x", "1.5", ""))
		}
	}
	if g.IntN(20) == 0 {
		args = args[:len(args)-1]
	}
	return args
}

func (g *generator) fieldDeadline() []string {
	switch g.IntN(4) {
	case 0:
		return []string{"EX", g.fieldTime(true, true)}
	case 1:
		return []string{"px", g.fieldTime(true, false)}
	case 2:
		return []string{"ExAt", g.fieldTime(false, true)}
	}
	return []string{"PXAT", g.fieldTime(false, false)}
}

// around puts drawn options before the fields, and sometimes behind them.
func (g *generator) around(fields []string, options ...[]string) (args []string) {
	for _, o := range options {
		if g.IntN(4) == 0 {
			fields = append(fields[:len(fields):len(fields)], o...)
		} else {
			args = append(args, o...)
		}
	}
	return append(args, fields...)
}

// fieldLine draws a command on fields that expire, or on what they are in.
func (g *generator) fieldLine() []string {
	k := pick(g, "a", "a", "b", "c")
	maybe := func(words ...string) []string {
		if g.IntN(3) != 0 {
			return nil
		}
		return []string{pick(g, words...)}
	}
	switch g.IntN(16) {
	case 0, 1, 2:
		i := g.IntN(4)
		args := []string{[]string{"HEXPIRE", "HPEXPIRE", "HEXPIREAT", "HPEXPIREAT"}[i], k, g.fieldTime(i < 2, i%2 == 0)}
		return append(args, g.around(g.fieldsOf(0), maybe("NX", "xx", "GT", "LT", "FOO"), maybe("nx", "LT"))...)
	case 3, 4:
		return append([]string{pick(g, "HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME"), k}, g.fieldsOf(0)...)
	case 5:
		return append([]string{pick(g, "HPERSIST", "HGETDEL"), k}, g.fieldsOf(0)...)
	case 6, 7:
		option := pick(g, nil, g.fieldDeadline(), g.fieldDeadline(), []string{"PERSIST"}, []string{"KEEPTTL"})
		return append([]string{"HGETEX", k}, g.around(g.fieldsOf(0), option)...)
	case 8, 9, 10:
		option := pick(g, nil, g.fieldDeadline(), g.fieldDeadline(), []string{"KEEPTTL"}, []string{"PERSIST"})
		return append([]string{"HSETEX", k}, g.around(g.fieldsOf(1), option, maybe("FNX", "fxx", "FXX"))...)
	case 11:
		return []string{pick(g, "HSET", "HSETNX", "HINCRBY", "HINCRBYFLOAT"), k, pick(g, "f", "g", "h"), pick(g, "1", "-2", "9223372036854775807")}
	case 12:
		return []string{pick(g, "HDEL", "HGET", "HEXISTS", "HSTRLEN"), k, pick(g, "f", "g", "h")}
	case 13:
		return []string{pick(g, "HGETALL", "HLEN", "HKEYS", "EXISTS", "TYPE", "TTL"), k}
	case 14:
		return pick(g, []string{"COPY", k, pick(g, "a", "b", "c"), "REPLACE"}, []string{"RENAMENX", k, pick(g, "a", "b")}, []string{"RENAME", k, "b"})
	}
	return pick(g, []string{"EXPIRE", k, "1000"}, []string{"PERSIST", k}, []string{"DEL", k}, []string{"SET", k, "v"}, []string{"SADD", k, "f"})
}

// agreeOnFields is agree for replies with a number for each field.
func agreeOnFields(args []string, a, b resp.Value) bool {
	single := strings.TrimPrefix(strings.ToUpper(args[0]), "H")
	if len(a.Elems) == 0 || len(a.Elems) != len(b.Elems) || !strings.Contains(single, "TTL") && !strings.Contains(single, "EXPIRETIME") {
		return agree(args, a, b)
	}
	for i := range a.Elems {
		if !agree([]string{single}, a.Elems[i], b.Elems[i]) {
			return false
		}
	}
	return true
}

// Random commands on fields that expire get the same replies as from Redis 8, whose server the variable REDIS_8 names.
func TestDifferentialFields(t *testing.T) {
	path := testenv.Server(t, "REDIS_8")
	r, s := startRedisOf(t, path), newStore(t)
	seed := testseed.First()
	t.Logf("seed %d", seed)
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 2)), now: func() int64 { return time.Now().UnixMilli() }}
	good := 0
	rounds := testseed.Size(30_000, 3000)
	var before []string
	for i := range rounds {
		if i%100 == 0 {
			r.do("FLUSHALL")
			s.rows, before = map[string][]byte{}, nil
		}
		s.now = max(s.now, object.HLCOf(time.Now().UnixMilli()))
		args := g.fieldLine()
		want, got := r.do(args...), s.do(args...)
		before = append(before, fmt.Sprintf("%q -> %s", args, show(want)))
		if !agreeOnFields(args, want, got) {
			t.Fatalf("round %d: %q\nredis %s\nrondo %s\n%s", i, args, show(want), show(got), strings.Join(before, "\n"))
		}
		if !want.IsError() {
			good++
		}
	}
	if good < rounds/2 {
		t.Errorf("only %d commands were no errors", good)
	}
}
