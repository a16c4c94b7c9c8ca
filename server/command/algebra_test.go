package command_test

import (
	"testing"

	"github.com/rondokv/rondo/server/command"
)

func TestSmallResultsReadLittle(t *testing.T) {
	const size = 6000
	p := newPartition(t, 1000)
	p.do("sadd s" + numbers("#", 1, size))
	p.do("zadd z" + numbers("# #", 1, size))
	p.do("rpush l" + numbers("#", 1, size))
	p.do("sadd few 1 999 other")
	p.do("sadd t" + numbers("#", 2, size) + " other more")
	p.do("sadd some" + numbers("#", size-99, size+200))
	for line, want := range map[string]string{
		"sinter s few": "*2 $1 1 $3 999", "sinterstore s few s s": ":2", "sintercard 2 s some": ":100", "sinter s none": "*0",
		"sdiff few s": "*1 $5 other", "sdiffstore to some s few": ":200", "sdiff none s": "*0", "sdiff few s few": "*0",
		"zinter 3 z s few weights 2 1 1 withscores": "*4 $1 1 $1 4 $3 999 $4 2000", "zintercard 2 z few limit 1": ":1",
		"zinterstore to 2 z few": ":2", "zdiff 2 few z": "*1 $5 other", "zdiffstore to 2 few z": ":1",
		"sintercard 2 s t limit 200": ":200", "zintercard 2 z t limit 3": ":3", "sintercard 2 s s": ":6000", "zintercard 1 z limit 7": ":7",
		"sort z by nosort desc limit 1 2": "*2 $4 5999 $4 5998", "sort l by nosort limit 0 1": "*1 $1 1",
		"lrem l 1 2": ":1", "lrem l -1 5999": ":1", "lpos l 3": ":2", "linsert l after 3 v": ":6001",
	} {
		for prefix, op := range map[string]command.Op{"": p.parser.queueText(line)[0], "*1 ": command.NewMulti(p.parser.queueText(line), nil)} {
			p.cost = 0
			if got := show(p.attempt(op, showing{}).reply); got != prefix+want || p.cost > size/2 {
				t.Errorf("%s: %s after %d rows, want %s", line, got, p.cost, prefix+want)
			}
		}
	}
}

// A LIMIT gives the exact count, wherever the common members lie in the order of their names.
func TestIntersectionWithLimit(t *testing.T) {
	p := newPartition(t, 1000)
	p.do("sadd s" + numbers("m#", 1, 17_000) + numbers("a#", 1, 3) + numbers("m11#x", 1, 9) + numbers("z#", 1, 5))
	p.do("sadd t" + numbers("n#", 1, 18_000) + numbers("a#", 1, 3) + numbers("m11#x", 1, 9) + numbers("z#", 1, 5))
	for limit, want := range map[string]string{"3": ":3", "12": ":12", "13": ":13", "18": ":17"} {
		ops := p.parser.queueText("sintercard 2 s t limit " + limit)
		if got := show(p.attempt(ops[0], showing{}).reply); got != want {
			t.Errorf("LIMIT %s: %s, want %s", limit, got, want)
		}
	}
}

// An intersection ends although its small source gets a new member before each evaluation.
func TestIntersectionWithBusySet(t *testing.T) {
	p := newPartition(t, 1000)
	p.do("sadd s" + numbers("#", 1, 999))
	op := p.parser.queueText("sintercard 2 s few")[0]
	for i := 1; i < 10; i++ {
		p.do("sadd few" + numbers("90#", i, i))
		if a := p.attempt(op, showing{once: true}); !a.m.WantsMore() {
			if a.reply.Int != int64(i) {
				t.Errorf("%d common members, want %d", a.reply.Int, i)
			}
			return
		}
	}
	t.Error("it never has enough")
}
