package command_test

import (
	"bytes"
	"reflect"
	"strings"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func invocations(lines string) (all []command.Invocation) {
	for line := range strings.SplitSeq(lines, ";") {
		all = append(all, invocation(0, byteArgs(strings.Fields(line))))
	}
	return all
}

func TestRecoveryOf(t *testing.T) {
	for want, all := range map[command.Recovery][]string{
		command.ByRepeat:  {"SET k v", "set k v Px 5", "ZADD k -inf a", "HSET k f v; ZREM z a; DEL k", "EXPIRE k 5", "PERSIST k"},
		command.ByRenewal: {"LPOP k 3", "BZMPOP 0 1 k MIN", "RPOPLPUSH a b", "LPOP k; RPOP k"},
		command.NoRecovery: {
			"SET k v NX", "SET k v GET", "SET k v KEEPTTL", "SET k v NX GET", "SET k v EX 5 XX", "ZADD k INCR 1 a", "ZADD k GT 1 a", "INCR k", "RPUSH k a",
			"EXPIRE k 5 GT", "HSET k f v; EXPIRE k 5",
			"SPOP k", "RPOPLPUSH k k", "LPOP k; DEL k", "INCR k; DEL k", "DEL k; INCR k", "SADD k" + strings.Repeat(" a", 10_000),
		},
	} {
		for _, lines := range all {
			if got := command.RecoveryOf(invocations(lines)...); got != want {
				t.Errorf("%.40s: recovery %d, want %d", lines, got, want)
			}
		}
	}
}

// The first run of a command that saves a key from its expiry may be on the dead primary's disk only. If the key has expired since, 0 is no true reply.
func TestRepeatAfterTheKeyHasExpired(t *testing.T) {
	const forwarded, now = 2000, 3000 // in ms
	table := command.New(command.DefaultLimits())
	for _, line := range []string{"EXPIRE {t}k 5", "PERSIST {t}k"} {
		for expiry, want := range map[int64]resp.Value{forwarded - 1: resp.Int(0), forwarded + 1: command.ErrUndecided.Value(), now + 1: resp.Int(1)} {
			body := command.AppendRepeatBody(nil, &command.FirstRun{After: object.LastOf(forwarded), Reply: resp.Nil()}, &invocations(line)[0])
			op, err := command.ParseBody(table, 0, tagSlot, body)
			if err != nil {
				t.Fatal(err)
			}
			written, in := object.Stamp{HLC: object.LastOf(1000), Node: 1}, object.Input{Stamp: object.Stamp{HLC: object.LastOf(now), Node: 2}}
			v := object.View{Keys: make([]object.KeyState, 1)}
			k := &v.Keys[0]
			k.Row.Value, k.Row.Expiry = object.Value{Stamp: written, Kind: object.ValueBytes}, object.Expiry{Stamp: written, At: expiry}
			k.Look(in.Stamp.HLC)
			if got := op.Eval(&in, &v, &object.Mutation{}); !reflect.DeepEqual(got, want) {
				t.Errorf("%s of a key that expires at %d: %v, want %v", line, expiry, got, want)
			}
		}
	}
}

func TestBodiesOfRecovery(t *testing.T) {
	table := command.New(command.DefaultLimits())
	parse := func(body []byte) (command.Op, error) { return command.ParseBody(table, 0, tagSlot, body) }
	pops, err := parse(command.AppendMultiBody(nil, invocations("LPOP {t}a 2; LPOP {t}a; RPOP {t}a; ZPOPMAX {t}z 5"), nil))
	if err != nil {
		t.Fatal(err)
	}
	renewal := command.NewRenewal(pops, 7).AppendBody(nil)
	if op, err := parse(renewal); err != nil || len(op.Reads().Elements) != 3 || !bytes.Equal(op.(*command.Renewal).AppendBody(nil), renewal) {
		t.Errorf("the renewal has changed on its way: %+v, %v", op, err)
	}
	repeat := command.AppendRepeatBody(nil, &command.FirstRun{After: 7, Reply: resp.Int(1)}, &invocations("SET {t}k v")[0])
	if op, err := parse(repeat); err != nil || op.Reads().Blind {
		t.Errorf("the repeat of a SET must read first: %+v, %v", op, err)
	}
	for _, body := range [][]byte{renewal, repeat} {
		for n := range body {
			if _, err := parse(body[:n]); err == nil {
				t.Errorf("the first %d bytes of %x are taken", n, body)
			}
		}
	}
	if many, err := parse(invocations("LPOP {t}a 10001")[0].AppendBody(nil)); err != nil || command.NewRenewal(many, 7) != nil {
		t.Errorf("a pop of 10,001 elements has a renewal; error %v", err)
	}
}
