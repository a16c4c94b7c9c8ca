package command_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/testseed"
)

// The lag is the number of entries that the group has yet to deliver. Only XDEL can make it unknown.
// It is known wherever Redis 8 knows it.
func TestLagIsWhatIsLeft(t *testing.T) {
	var later *redis
	if path := os.Getenv("REDIS_8"); path != "" {
		later = startRedisOf(t, path)
	}
	rnd := testseed.Rand()
	for round := range testseed.Sample(100) {
		p, added, deletes := newPartition(t, 1000), 0, int(round%2)
		var story []string
		do := func(line string) {
			story = append(story, line)
			p.do(line)
			if later != nil {
				later.do(words(line)...)
			}
		}
		do("del x")
		do("xgroup create x g 0 mkstream")
		for range 50 {
			switch n := rnd.IntN(9 + deletes); {
			case n < 5:
				added++
				do(fmt.Sprintf("xadd x maxlen 6 %d f v", added))
			case n < 7:
				do(fmt.Sprintf("xreadgroup group g c count %d streams x >", rnd.IntN(4)))
			case n == 7:
				do(fmt.Sprint("xtrim x maxlen ", rnd.IntN(6)))
			case n == 8:
				do(fmt.Sprint("xtrim x minid ", max(added-rnd.IntN(6), 0)))
			default:
				do(fmt.Sprint("xdel x ", max(added-rnd.IntN(6), 1)))
			}
			info := p.do("xinfo groups x").Elems[0].Elems
			lag, left := info[11], resp.Int(int64(len(p.do("xrange x ("+info[7].Str+" +").Elems)))
			if (lag.Kind == resp.KindInt || deletes == 0 || left.Int == 0 && info[7].Str == fmt.Sprint(added, "-0")) && show(lag) != show(left) {
				t.Fatalf("lag %s with %d entries left, after %q", show(lag), left.Int, story)
			}
			if later == nil {
				continue
			}
			theirs := later.do("xinfo", "groups", "x").Elems[0].Elems
			for _, i := range []int{9, 11} {
				if theirs[i].Kind == resp.KindInt && show(theirs[i]) != show(info[i]) {
					t.Fatalf("%s is %s, and in Redis 8 %s, after %q", info[i-1].Str, show(info[i]), show(theirs[i]), story)
				}
			}
		}
	}
}

// Older versions have stored counts that are too low.
func TestWrongLagEndsWhenGroupCatchesUp(t *testing.T) {
	tell(t, `
		XADD x 1 f v
		XADD x 2 f v
		XGROUP CREATE x g 1 ENTRIESREAD 0
		XREADGROUP GROUP g c STREAMS x >
		XINFO GROUPS x -> *1 *12 $4 name $1 g $9 consumers :1 $7 pending :1 $17 last-delivered-id $3 2-0 $12 entries-read :2 $3 lag :0`)
}

func TestGroupInfoReadsNoRangeForEachConsumer(t *testing.T) {
	const consumers = 300
	p := newPartition(t, 1000)
	p.do("xgroup create x g 0 mkstream")
	for i := range consumers {
		p.do("xadd x * f v")
		p.do(fmt.Sprintf("xreadgroup group g pod%d streams x >", i))
	}
	for _, line := range []string{"xinfo groups x", "xinfo consumers x g", "xpending x g", "xinfo stream x full"} {
		op := p.parser.queueText(line)[0]
		p.attempt(op, showing{})
		if n := len(op.Reads().Elements); n > consumers/10 {
			t.Errorf("%s reads %d ranges", line, n)
		}
	}
	if summary := p.do("xpending x g").Elems; summary[0].Int != consumers || len(summary[3].Elems) != consumers {
		t.Errorf("%d pending entries of %d consumers", summary[0].Int, len(summary[3].Elems))
	}
}

// Each evaluation loads the whole read set again, so a command must not need an evaluation for each group or stream.
func TestManyGroupsTakeFewEvaluations(t *testing.T) {
	const many, most = 80, 8
	p := newPartition(t, 1000)
	var streams string
	for i := range many {
		p.do(fmt.Sprintf("xadd x %d f v", i+1))
		p.do(fmt.Sprintf("xgroup create x g%d 0", i))
		p.do(fmt.Sprintf("xreadgroup group g%d c count 3 streams x >", i))
		p.do(fmt.Sprintf("xreadgroup group g0 c%d count 1 streams x >", i))

		p.do(fmt.Sprintf("xgroup create s%d g 0 mkstream", i))
		p.do(fmt.Sprintf("xadd s%d 1 f v", i))
		p.do(fmt.Sprintf("xreadgroup group g c streams s%d >", i))
		p.do(fmt.Sprintf("xadd s%d 2 f v", i))
		streams += fmt.Sprintf("s%d ", i)
	}
	for _, line := range []string{
		"xinfo groups x", "xinfo stream x full", "xinfo consumers x g0", "xpending x g0",
		"xdelex x acked ids 2 1 2", "xdelex x delref ids 2 1 2", "xackdel x g0 acked ids 1 1", "xtrim x maxlen 5 acked", "xtrim x maxlen 5 delref",
		"xreadgroup group g c streams " + streams + strings.Repeat("> ", many-1) + ">",
		"xreadgroup group g c streams " + streams + strings.Repeat("0 ", many-1) + "0",
		"xreadgroup group g d claim 0 streams " + streams + strings.Repeat("> ", many-1) + ">",
	} {
		op, evaluations := p.parser.queueText(line)[0], 1
		for evaluations < many && p.attempt(op, showing{once: true}).m.WantsMore() {
			evaluations++
		}
		if evaluations > most {
			t.Errorf("%.40s takes %d evaluations", line, evaluations)
		}
	}
}
