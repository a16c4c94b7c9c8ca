package command_test

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// everyCommand has each command of the table, on the keys of filled.
const everyCommand = `getbit page 40001; bitcount page; bitcount page -30000 -20000; bitpos page 1; bitfield_ro page get u8 40000; setbit page 40007 1
	bitfield page incrby u8 40000 1; bitop or to page n; get page; getdel page; getex page ex 9; getset page v; mget n page; digest page; strlen page
	getrange page 5000 5009; substr page -30000 -20000; set n v get keepttl; set n v ex 9; setnx n v; setex n 9 v; psetex n 9 v; mset n 1 to 2
	msetex 1 n v xx ex 9; lcs n n; msetnx n 1 to 2; append page x; setrange page 5001 x; getctx n; delctx n ?; incr n; decr n; incrby n 2; decrby n 2
	incrbyfloat n 1.5; increx n; del h n; unlink s; delex n ifeq 600; delifeq n 600; exists h page; touch h; type z; rename page to; renamenx h to
	copy x to; move z 1; swapdb 0 0; sort l limit 3 2; sort_ro few by nosort get {t}* get #; sort few store to; expire h 9; pexpire n 9 lt
	expireat s 9; pexpireat l 9000000000000; persist n; ttl n; pttl n; expiretime n; pexpiretime n; object encoding h; object refcount h
	object idletime h; object freq h; memory usage z; dump x; dump page; restore n 0 PAYLOAD replace; restore-asking n 9 PAYLOAD
	pfadd hll q; pfcount hll; pfmerge to hll; geoadd geo 2 2 c; geopos geo a; geohash geo a; geodist geo a b
	geosearch geo frommember a byradius 900 km asc; geosearchstore to geo frommember b bybox 90 90 km; georadius geo 1 1 900 km
	georadius_ro geo 1 1 900 km count 1; georadiusbymember geo b 90 km; georadiusbymember_ro geo b 90 km withdist
	hget h 5; hmget h 5 599; hexists h 5; hstrlen h 5; hlen h; hgetall h; hkeys h; hvals h; hrandfield h 3; hscan h 0; hset h 5 v; hmset h 5 v
	hsetnx h 5 v; hdel h 5; hincrby h 5 1; hincrbyfloat h 5 1; hexpire h 9 fields 1 5; hpexpire h 9 nx fields 1 50; hexpireat h 9 fields 1 5
	hpexpireat h 9000000000000 fields 1 5; httl h fields 1 50; hpttl h fields 1 50; hexpiretime h fields 1 50; hpexpiretime h fields 1 50
	hpersist h fields 1 50; hgetdel h fields 1 5; hgetex h ex 9 fields 1 5; hsetex h fxx ex 9 fields 1 5 v
	llen l; lrange l 3 9; lrange l 500 -20; lrange l -9 -3; lindex l -7; lpos l 400; lpos l 5 rank -1; lpush l v; rpush l v; lpushx l v; rpushx l v
	lpop l; rpop l 3; lmpop 2 to l left count 2; lmove l l left right; rpoplpush l to; lset l 7 v; linsert l after 400 v; lrem l 1 400; ltrim l 3 500
	blpop to l 0; brpop l 0; blmpop 0 1 l right; blmove l to left left 0; brpoplpush l to 0
	sismember s 5; smismember s 5 599; scard s; smembers s; srandmember s -3; sscan s 0; sadd s 5; srem s 5; spop s 3; smove s few 5; sinter s few
	sinterstore s s few; sintercard 2 few s; sunion s few; sunionstore to few; sdiff few s; sdiffstore to s few
	zunion 2 z few; zinter 3 z s few withscores; zdiff 2 few z; zintercard 2 z s; zunionstore to 1 few; zinterstore to 2 few z; zdiffstore to 2 few z
	zscore z 5; zmscore z 5 599; zcard z; zcount z 5 400; zlexcount z [2 [3; zrank z 400; zrevrank z 400; zrange z 300 -200; zrevrange z 3 9
	zrangebyscore z 5 400 limit 100 3; zrevrangebyscore z 30 5; zrangebylex z [2 [21; zrevrangebylex z + - limit 3 3; zrandmember z 3; zscan z 0
	zadd z gt ch 7 5; zincrby z 1 5; zrem z 5; zremrangebyrank z -9 -3; zremrangebyscore z 5 30; zremrangebylex z [2 [21; zrangestore to z 3 9
	zpopmin z; zpopmax z 3; zmpop 2 to z min; bzpopmin z 0; bzpopmax to z 0; bzmpop 0 1 z max count 2
	xlen x; xrange x 5 + count 3; xrevrange x + - count 3; xread count 3 streams x 5; xread streams x $; xinfo stream x; xinfo stream x full
	xadd x maxlen 500 * f v; xadd x 600-* f v; xtrim x minid 30; xdel x 5; xsetid x 900; xgroup create x new $ mkstream; xgroup setid x g $
	xgroup destroy x g; xgroup createconsumer x g d; xgroup delconsumer x g c; xreadgroup group g d count 3 streams x >
	xreadgroup group g c count 3 streams x 0; xack x g 5 50; xclaim x g d 0 5 50 idle 7; xautoclaim x g d 0 0 count 3; xpending x g
	xpending x g - + 3 c; xinfo groups x; xinfo consumers x g; xdelex x delref ids 2 5 50; xackdel x g acked ids 2 5 50
	xnack x g silent ids 2 5 400 force; xreadgroup group g d count 3 claim 0 streams x >
	xtrim x delref minid 30; xadd x acked maxlen 5 900-* f v
	json.get j o a; json.mget j to $.o.n; json.type j o; json.resp j o; json.strlen j s; json.arrlen j a; json.objlen j o; json.objkeys j
	json.arrindex j a 600; json.debug memory j o; json.set j o {"x":[]}; json.set j $ [1]; json.mset to $ {} to x 1 j o 2; json.del j o
	json.merge j $ {"o":{"n":null},"a":{"x":1}}; json.forget j $.*; json.clear j o; json.toggle j t; json.strappend j s "x"; json.arrpop j a
	json.numincrby j $..n 1; json.nummultby j o.n 2; json.numpowby j o.n 2; json.arrappend j a 1; json.arrinsert j a 0 1; json.arrtrim j a 1 1
	bf.reserve to 0.01 9; bf.add bf v; bf.madd bf 5 v; bf.insert bf items 5 v; bf.exists bf 5; bf.mexists bf 5 v; bf.card bf; bf.info bf
	bf.debug bf; bf.scandump bf 0; bf.loadchunk to CHUNK`

// numbers repeats a pattern, with each number from first to last in place of #.
func numbers(pattern string, first, last int) string {
	var b strings.Builder
	for i := first; i <= last; i++ {
		b.WriteString(" " + strings.ReplaceAll(pattern, "#", strconv.Itoa(i)))
	}
	return b.String()
}

// filled returns a partition with a key of each type. The collections have the numbers from first to last.
func filled(t *testing.T, ms int64, first, last int) *partition {
	p := newPartition(t, ms)
	for i := first; i <= last; i++ {
		p.do(fmt.Sprintf("xadd x %d f v", i))
	}
	for _, line := range []string{
		"hset h" + numbers("# #", first, last), "zadd z" + numbers("# #", first, last), "sadd s" + numbers("#", first, last),
		"rpush l" + numbers("#", first, last), "sadd few" + numbers("#", last-1, last+1), "pfadd hll" + numbers("#", first, last),
		fmt.Sprintf("setrange page %d end", 70*last), fmt.Sprint("setrange page 5000 text", last), fmt.Sprintf("set n %d ex 99", last),
		fmt.Sprintf("geoadd geo 1 1 a %d 2 b", first), "hexpire h 99 fields 1 50", "xgroup create x g 0", "xreadgroup group g c count 300 streams x >",
		fmt.Sprintf(`json.set j $ {"o":{"n":%d},"a":[0,%d],"t":true,"s":"%09000d"}`, first, last, 0), "bf.madd bf" + numbers("#", first, last),
	} {
		p.do(line)
	}
	return p
}

// effect is all that an attempt shows to clients and to the store.
type effect struct {
	reply   string
	changes []object.Change
	events  []command.Event
}

func effectOf(p *partition, op command.Op, random bool) effect {
	a := p.attempt(op, showing{})
	o := effect{reply: show(a.reply), changes: append([]object.Change(nil), a.m.Changes...)}
	o.events = append(o.events, op.Events()...)
	if random {
		o.reply, o.changes = fmt.Sprint(strings.Count(o.reply, "$"), len(o.changes)), nil
	}
	return o
}

// An operation whose earlier attempts were discarded does what a newly parsed operation does.
func TestEveryCommandEvaluatedAgain(t *testing.T) {
	const ms = 1_700_000_000_000
	large, other, empty := filled(t, ms, 1, 600), filled(t, ms-50, 20, 550), newPartition(t, ms)
	s, limits := newStore(t), command.DefaultLimits()
	limits.Events = func() command.EventClass { return ^command.EventClass(0) }
	s.table = corecmd.NewTable(limits)
	alone := func(p *partition, how showing) func(command.Op) { return func(op command.Op) { p.attempt(op, how) } }
	histories := []struct {
		name    string
		earlier func(command.Op)
		now     *partition
	}{
		{"on the same rows", alone(large, showing{}), large},
		{"on whole keys", alone(large, showing{whole: true}), large},
		{"on other rows", alone(other, showing{}), large},
		{"that was cut short", alone(large, showing{once: true}), other},
		{"on missing keys", alone(empty, showing{}), large},
		{"on keys that are deleted since", alone(large, showing{}), empty},
		{"in a batch", func(op command.Op) {
			if b := command.NewBatch(membersOf(op, constant{reply: resp.OK()}), nil, stoppedClock); b != nil {
				large.attempt(batchOp{Batch: b}, showing{})
			}
		}, large},
	}
	tested := map[string]bool{}
	for number, line := range strings.FieldsFunc(everyCommand, func(c rune) bool { return c == '\n' || c == ';' }) {
		args := words(line)
		if i := slices.Index(args, "PAYLOAD"); i >= 0 {
			args[i] = large.do("dump few").Str
		}
		if i := slices.Index(args, "CHUNK"); i >= 0 {
			chunk := large.do("bf.scandump bf 0").Elems
			args = append(args[:i], fmt.Sprint(chunk[0].Int), chunk[1].Str)
		}
		tested[factsOf(byteArgs(args)).Name] = true
		if op, reply := s.parse(byteArgs(args)); op == nil && reply.IsError() {
			t.Errorf("%s: %s", line, reply.Str)
		}
		random := args[0] == "spop" || strings.Contains(args[0], "rand") || args[1] == "create" // a group draws its generation
		for way, parse := range waysToRun(s, args) {
			if testing.Short() && way != "alone" && number%8 != 0 {
				continue
			}
			want := map[*partition]effect{}
			for _, p := range []*partition{large, other, empty} {
				want[p] = effectOf(p, parse(), random)
			}
			for _, h := range histories {
				op := parse()
				h.earlier(op)
				if got := effectOf(h.now, op, random); !reflect.DeepEqual(got, want[h.now]) {
					t.Errorf("%s, %s, after an attempt %s:\n got %.150s\nwant %.150s", line, way, h.name, fmt.Sprint(got), fmt.Sprint(want[h.now]))
				}
			}
		}
	}
	for name := range s.table {
		if !tested[name] {
			t.Errorf("add %s to everyCommand", name)
		}
	}
}

func waysToRun(s *store, args []string) map[string]func() command.Op {
	anySlot := func(op command.Op) command.Op {
		if p, ok := command.Inner(op).(*command.Program); ok {
			p.SetReach(command.ReachAny)
		}
		return op
	}
	return map[string]func() command.Op{
		"alone":    func() command.Op { return anySlot(s.queue(args)[0]) },
		"in MULTI": func() command.Op { return anySlot(command.NewTransaction(s.queue(args), nil)) },
		"in MULTI and then in a script": func() command.Op {
			return anySlot(command.NewTransaction(append(s.queue(args), s.program([][]string{args})), nil))
		},
	}
}
