//go:build blackbox

package tiers

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

// tierError is a part of the reply to a command that needs an unreachable tier.
const tierError = "storage tier, which is unreachable"

// stepScript uses pcall, which must not hide an unreachable key from the client.
const stepScript = `return {redis.pcall('INCR', KEYS[1]), redis.pcall('HINCRBY', KEYS[2], 'n', 1), redis.pcall('RPUSH', KEYS[3], ARGV[1]),
	tonumber(redis.pcall('ZINCRBY', KEYS[4], 1, 'n'))}`

// tally is a number that only one client raises. By its id it is a plain counter, or four keys of different types that a transaction raises together.
type tally struct {
	id int
	ledger.Counter
}

func (y *tally) spansSlots() bool { return y.id%5 > 2 }

func (y *tally) commands() [][]string {
	name := fmt.Sprintf("{tally%d}", y.id)
	if y.spansSlots() {
		name = strings.Trim(name, "{}")
	}
	n, h, l, z, element := name+"n", name+"h", name+"l", name+"z", strings.Repeat("e", 3000) // too long to be packed
	switch y.id % 5 {
	case 0:
		return [][]string{{"INCR", n}}
	case 1, 3:
		return [][]string{{"EVAL", stepScript, "4", n, h, l, z, element}}
	case 2: // below LINEAR, the replicas compare the length of the list only because of LLEN
		return [][]string{{"MULTI"}, {"INCR", n}, {"HINCRBY", h, "n", "1"}, {"RPUSH", l, element}, {"LLEN", l}, {"ZINCRBY", z, "1", "n"}, {"EXEC"}}
	default: // without a WATCH it would run slot by slot
		return [][]string{{"WATCH", name}, {"MULTI"}, {"INCR", n}, {"HINCRBY", h, "n", "1"}, {"RPUSH", l, element}, {"EXEC"}}
	}
}

// raise adds one, checks the result, and returns the reply.
func (y *tally) raise(w *stress.Worker) stress.Reply {
	floor, reply := y.Send(), inTurn(w, y.commands()...)
	if reply.Null() { // WATCH has aborted it
		reply.Outcome = ledger.Refused
	}
	y.End(reply.Outcome)
	if !reply.OK() {
		return reply
	}
	numbers := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(reply.Text, ":", "")), func(line string) bool { return line[0] == '*' || line[0] == '$' })
	got, _ := strconv.Atoi(strings.Join(slices.Compact(numbers), " ")) // 0 if the keys differ
	if err := y.JudgeReply(floor, got); err != nil {
		w.Report("tallies", fmt.Errorf("tally %d: %s: %w", y.id, reply, err))
	}
	return reply
}

// inTurn sends commands one by one. It returns the last reply, or the first error.
func inTurn(w *stress.Worker, commands ...[]string) (reply stress.Reply) {
	for _, command := range commands {
		if reply = w.Do(command...); !reply.OK() {
			w.HangUp() // which ends a MULTI
			w.Report("replies", harness.Unless(reply.Outcome != ledger.Full, "%s", reply))
			break
		}
	}
	return reply
}

// traffic is a paced load with one client for each node. It accepts errors, but no wrong answer.
type traffic struct {
	*stress.Load
	t       testing.TB
	data    dataset
	tallies []tally
	fresh   atomic.Int64 // names new keys
}

func (f *traffic) start(nodes int) {
	share := len(f.tallies) / nodes
	for i := range nodes {
		own := f.tallies[i*share:][:share]
		f.Go(stress.Spec{Home: i, Pace: 200 * time.Millisecond, Patience: patience}, func(w *stress.Worker) {
			own[w.Rand.IntN(5)].raise(w) // these stay local
			own[w.Rand.IntN(len(own))].raise(w)
			f.get(w, stress.Pick(w.Rand, "ONE", "QUORUM", "ALL", "LINEAR"), w.Rand.IntN(f.data.keys))
			f.writeNew(w)
		})
	}
}

func (f *traffic) get(w *stress.Worker, level string, i int) stress.Reply {
	reply := inTurn(w, []string{"AT", level, "GET", f.data.key(i)})
	w.Report("cold keys", harness.Unless(!reply.OK() || reply.Text == f.data.reply(i), "GET %s at %s: %s", f.data.key(i), level, reply))
	return reply
}

// writeNew writes a new key, reads it back, and lets it expire.
func (f *traffic) writeNew(w *stress.Worker) stress.Reply {
	key := fmt.Sprint("new", f.fresh.Add(1))
	reply := inTurn(w, []string{"SET", key, "v"}, []string{"GETEX", key, "EX", "2"})
	w.Report("new keys", harness.Unless(!reply.OK() || reply.Value() == "v", "GETEX %s: %s", key, reply))
	return reply
}

// report logs the replies since the last report.
func (f *traffic) report(phase string) {
	f.t.Helper()
	met := f.Recent(stress.Filter{})
	f.t.Logf("%s: %s %v", phase, met, met.Errors)
	f.Begin("after " + phase)
}
