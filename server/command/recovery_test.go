package command_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

func invocations(lines string) (all []command.Invocation) {
	for line := range strings.SplitSeq(lines, ";") {
		all = append(all, invocation(0, byteArgs(strings.Fields(line))))
	}
	return all
}

func TestRecoveryOf(t *testing.T) {
	for want, all := range map[corecmd.Recovery][]string{
		corecmd.ByRepeat:  {"SET k v", "set k v Px 5", "ZADD k -inf a", "HSET k f v; ZREM z a; DEL k", "EXPIRE k 5", "PERSIST k"},
		corecmd.ByRenewal: {"LPOP k 3", "BZMPOP 0 1 k MIN", "RPOPLPUSH a b", "LPOP k; RPOP k"},
		corecmd.NoRecovery: {
			"SET k v NX", "SET k v GET", "SET k v KEEPTTL", "SET k v NX GET", "SET k v EX 5 XX", "ZADD k INCR 1 a", "ZADD k GT 1 a", "INCR k", "RPUSH k a",
			"EXPIRE k 5 GT", "HSET k f v; EXPIRE k 5",
			"SPOP k", "RPOPLPUSH k k", "LPOP k; DEL k", "INCR k; DEL k", "DEL k; INCR k", "SADD k" + strings.Repeat(" a", 10_000),
		},
	} {
		for _, lines := range all {
			if got := corecmd.RecoveryOf(invocations(lines)...); got != want {
				t.Errorf("%.40s: recovery %d, want %d", lines, got, want)
			}
		}
	}
}

// The stamps of the tests of repeats, in ms.
const beforeForward, forwarded, limit, afterLimit, repeated = 1000, 2000, 2400, 2600, 3000

// written is a command that another node has run at some time.
type written struct {
	ms   int64
	line string
}

// repeatAfter evaluates the repeat of a write without a receipt, on a key with some history. It returns the key afterwards.
func repeatAfter(t *testing.T, line string, excuse uint64, history ...written) (resp.Value, *object.KeyState) {
	table, v := corecmd.NewTable(command.DefaultLimits()), object.View{Keys: []object.KeyState{{AllElements: true}}}
	run := func(ms int64, body []byte) resp.Value {
		op, err := corecmd.NewDecoder(table).ParseBody(0, tagSlot, body)
		if err != nil {
			t.Fatal(err)
		}
		in, m := object.Input{Stamp: object.Stamp{HLC: object.HLCOf(ms), Node: 2, Inc: 1}}, object.Mutation{}
		v.Keys[0].Look(in.Stamp.HLC)
		reply := op.Eval(&in, &v, &m)
		for i := range m.Changes {
			v.Keys[0].Apply(&m.Changes[i], in.Stamp)
		}
		v.Keys[0].Look(in.Stamp.HLC)
		return reply
	}
	invocation := func(line string) *command.Invocation { return &invocations(strings.Replace(line, " k", " {t}k", 1))[0] }
	for _, w := range history {
		run(w.ms, invocation(w.line).AppendBody(nil))
	}
	first := command.FirstRun{After: object.HLCOf(forwarded), Limit: object.HLCOf(limit), Excuse: excuse, Reply: resp.Nil()}
	return run(repeated, command.AppendRepeatBody(nil, &first, invocation(line))), &v.Keys[0]
}

func TestRepeatAfterAnotherWrite(t *testing.T) {
	const runs, needsExcuse, never = "runs", "needs an excuse", "never runs"
	for _, c := range []struct{ before, between, line, want string }{
		{"", "SET k v", "SET k v", runs},
		{"", "SET k 7", "SET k 7", runs},
		{"", "SET k 8", "SET k 7", needsExcuse},
		{"", "SET k x", "SET k v", needsExcuse},
		{"", "SET k v EX 60", "SET k v", needsExcuse},
		{"", "SET k v", "SET k v EX 60", needsExcuse},
		{"", "SET k v EX 60", "SET k v EX 60", runs},
		{"", "SET k v EX 50", "SET k v EX 60", needsExcuse},
		{"SET k 1", "INCR k", "SET k 7", runs},
		{"SET k 1", "DEL k", "SET k 1", needsExcuse},
		{"HSET k f 1", "HSET k g 1", "DEL k", runs},
		{"HSET k f 1", "DEL k", "DEL k", needsExcuse},
		{"HSET k f 1", "HSET k g 1", "EXPIRE k 60", runs},
		{"HSET k f 1", "EXPIRE k 60", "EXPIRE k 60", runs},
		{"HSET k f 1", "EXPIRE k 70", "EXPIRE k 60", needsExcuse},
		{"HSET k f 1", "EXPIRE k 60", "EXPIRE k 0", needsExcuse},
		{"HSET k f 1", "EXPIRE k 60", "PERSIST k", needsExcuse},
		{"HSET k f 1", "EXPIRE k 60", "HSET k f 2", runs},
		{"", "SADD k a", "SADD k a", needsExcuse}, // the first run may have added the member
		{"", "SADD k b", "SADD k a", runs},
		{"ZADD k 1 a", "ZADD k 2 a", "ZADD k 3 a", needsExcuse},
		{"", "INCR k", "HSET k f 1", never}, // the field may be on a dead disk, and an error would not cover it
	} {
		for _, ms := range []int64{limit - 1, afterLimit} {
			history := []written{{ms, c.between}}
			if c.before != "" {
				history = append([]written{{beforeForward, c.before}}, history...)
			}
			got := runs
			reply, _ := repeatAfter(t, c.line, 0, history...)
			if excuse, undecided := command.Undecided(reply); undecided {
				reply, _ = repeatAfter(t, c.line, excuse, history...)
				_, undecided = command.Undecided(reply)
				got = map[bool]string{false: needsExcuse, true: never}[undecided]
			}
			if got != c.want {
				t.Errorf("after %v, %s %s, but it %s", history, c.line, got, c.want)
			}
		}
	}
}

// The first run may arrive, be seen and be overwritten after the replicas have answered. That cannot happen if it is covered by then.
func TestExcuseLastsOnlyIfTheFirstRunIsCovered(t *testing.T) {
	for _, c := range []struct {
		between written
		line    string
		lasts   bool
	}{
		{written{afterLimit, "SET k 1"}, "SET k v", true},
		{written{limit - 1, "SET k 1"}, "SET k v", false},
		{written{afterLimit, "SET k 1 KEEPTTL"}, "SET k v", false},
		{written{afterLimit, "HSET k f 1"}, "HSET k f v", true},
		{written{afterLimit, "HSET k f 1"}, "HSET k f v g v", false},
		{written{afterLimit, "HINCRBY k f 1"}, "HSET k f v", false},
	} {
		reply, _ := repeatAfter(t, c.line, 0, c.between)
		excuse, _ := command.Undecided(reply)
		reply, _ = repeatAfter(t, c.line, excuse, c.between, written{afterLimit + 1, c.between.line})
		if _, undecided := command.Undecided(reply); excuse == 0 || undecided == c.lasts {
			t.Errorf("%s after %v: the excuse %d gives %v", c.line, c.between, excuse, reply)
		}
	}
}

func TestRepeatKeepsAnEqualExpiry(t *testing.T) {
	_, k := repeatAfter(t, "EXPIRE k 60", 0, written{beforeForward, "SET k v"}, written{limit, "EXPIRE k 60"})
	if k.ExpireAt() != limit+60_000 || k.Row.Expiry.Stamp.HLC.Millis() != repeated {
		t.Errorf("the expiry is %+v", k.Row.Expiry)
	}
}

// The first run of a command that saves a key from its expiry may be on the dead primary's disk only. If the key has expired since, the
// reply is 0, and the key must stay dead when that run arrives.
func TestRepeatAfterTheKeyHasExpired(t *testing.T) {
	for _, line := range []string{"EXPIRE k 5", "PERSIST k"} {
		reply, k := repeatAfter(t, line, 0, written{beforeForward, "SET k v PXAT 2200"})
		late := object.KeyState{Row: object.KeyRow{Expiry: object.Expiry{Stamp: object.Stamp{HLC: object.HLCOf(forwarded + 1), Node: 1}}}}
		_, err := k.Merge(&late)
		if k.Look(object.HLCOf(repeated)); err != nil || !reflect.DeepEqual(reply, resp.Int(0)) || k.Exists() {
			t.Errorf("%s replies %v, and leaves %+v; error %v", line, reply, k.Row, err)
		}
	}
}

func TestBodiesOfRecovery(t *testing.T) {
	table := corecmd.NewTable(command.DefaultLimits())
	parse := func(body []byte) (command.Op, error) { return corecmd.NewDecoder(table).ParseBody(0, tagSlot, body) }
	pops, err := parse(command.AppendMultiBody(nil, invocations("LPOP {t}a 2; LPOP {t}a; RPOP {t}a; ZPOPMAX {t}z 5"), nil))
	if err != nil {
		t.Fatal(err)
	}
	renewal := corecmd.NewRenewal(pops, 7).AppendBody(nil)
	if op, err := parse(renewal); err != nil || len(op.Reads().Elements) != 3 || !bytes.Equal(op.(*corecmd.Renewal).AppendBody(nil), renewal) {
		t.Errorf("the renewal has changed on its way: %+v, %v", op, err)
	}
	repeat := command.AppendRepeatBody(nil, &command.FirstRun{After: 7, Reply: resp.Int(1)}, &invocations("SET {t}k v")[0])
	if op, err := parse(repeat); err != nil || op.Reads().Blind {
		t.Errorf("the repeat of a SET must read first: %+v, %v", op, err)
	}
	covering := command.AppendRepeatBody(nil, &command.FirstRun{After: 7, Limit: 9, Reply: resp.Int(1)}, &invocations("SET {t}k v")[0])
	for _, body := range [][]byte{renewal, repeat, covering} {
		for n := range body {
			if _, err := parse(body[:n]); err == nil {
				t.Errorf("the first %d bytes of %x are taken", n, body)
			}
		}
	}
	if many, err := parse(invocations("LPOP {t}a 10001")[0].AppendBody(nil)); err != nil || corecmd.NewRenewal(many, 7) != nil {
		t.Errorf("a pop of 10,001 elements has a renewal; error %v", err)
	}
}
