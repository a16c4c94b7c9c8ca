package command_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

func invocations(lines string) (all []command.Invocation) {
	for line := range strings.SplitSeq(lines, ";") {
		all = append(all, invocation(0, byteArgs(strings.Fields(line))))
	}
	return all
}

func TestPopsThatAreRecovered(t *testing.T) {
	for want, all := range map[bool][]string{
		true:  {"LPOP k 3", "BZMPOP 0 1 k MIN", "RPOPLPUSH a b", "LPOP k; RPOP k"},
		false: {"SET k v", "SPOP k", "RPOPLPUSH k k", "LPOP k; DEL k", "DEL k; LPOP k", "BLPOP" + strings.Repeat(" k", 10_000) + " 0"},
	} {
		for _, lines := range all {
			if corecmd.Pops(invocations(lines)...) != want {
				t.Errorf("%.40s: Pops is %t", lines, !want)
			}
		}
	}
}

func TestOverwrites(t *testing.T) {
	for want, lines := range map[bool]string{
		true:  "SET k v; set k v Px 5; ZADD k -inf a; HSET k f v; ZREM z a; DEL k; EXPIRE k 5; PERSIST k",
		false: "SET k v NX; SET k v GET; SET k v KEEPTTL; SET k v NX GET; SET k v EX 5 XX; ZADD k INCR 1 a; ZADD k GT 1 a; INCR k; EXPIRE k 5 GT; LPOP k",
	} {
		for _, c := range invocations(lines) {
			if corecmd.Overwrites(c) != want {
				t.Errorf("%s: Overwrites is %t", c.Args, !want)
			}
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
	for n := range renewal {
		if _, err := parse(renewal[:n]); err == nil {
			t.Errorf("the first %d bytes of %x are taken", n, renewal)
		}
	}
	if many, err := parse(invocations("LPOP {t}a 10001")[0].AppendBody(nil)); err != nil || corecmd.NewRenewal(many, 7) != nil {
		t.Errorf("a pop of 10,001 elements has a renewal; error %v", err)
	}
}
