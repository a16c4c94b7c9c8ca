package differential

import (
	"slices"
	"strconv"
	"strings"
)

// forPort removes the hash tags from an epoch for a ring, so that its keys lie in many slots. Every seventh epoch keeps them, for the paths
// that serve one slot.
func (e Epoch) forPort(port Port) Epoch {
	if port.onRing() && e.Number%7 != 3 {
		e.Steps, e.Untagged = untagSteps(e.Steps), true
	}
	return e
}

// untag changes keys, patterns and the sources of scripts alike, and keeps their lengths.
func untag(s string) string {
	return strings.ReplaceAll(strings.ReplaceAll(s, "{t}", "(t)"), "{u}", "(u)")
}

func untagAll(args []string) []string {
	args = slices.Clone(args)
	for i, a := range args {
		args[i] = untag(a)
	}
	return args
}

func untagSteps(steps []Step) []Step {
	steps = slices.Clone(steps)
	for i := range steps {
		s := &steps[i]
		s.Args, s.Of, s.Inline = untagAll(s.Args), untagAll(s.Of), untag(s.Inline)
	}
	return steps
}

func onAllKeys(name string) bool {
	return slices.Contains([]string{"SCAN", "KEYS", "DBSIZE", "RANDOMKEY", "FLUSHDB", "FLUSHALL"}, name)
}

// forClusterClients says whether only a cluster client can follow a command on the default port of a ring. See the reason "own-slots". RESET
// and READWRITE undo the READONLY that keeps MOVED away.
func forClusterClients(args []string) bool {
	name := commandName(args)
	return onAllKeys(name) || name == "RESET" || name == "READWRITE"
}

// callsPerEpoch is how many scripts an epoch of NewCallsEpoch has, unless it is to be shorter.
const callsPerEpoch = 250

// NewCallsEpoch makes the epoch of a number with so many scripts and functions. Each runs a few random commands, and most do not declare
// their keys. Some are in a transaction, which may watch a key that another connection changes. The scripts are for Redis 7.0: see the
// reason "script-waits".
func NewCallsEpoch(port Port, seed uint64, number, scripts int) Epoch {
	return callsEpoch(&largeRound{generator: newGenerator(port, seed, number)}, number, scripts, refusedInOldScripts)
}

// NewRedis72CallsEpoch is NewCallsEpoch with blocking pops in the scripts.
func NewRedis72CallsEpoch(port Port, seed uint64, number, scripts int) Epoch {
	return callsEpoch(&largeRound{generator: newGenerator(port, seed, number)}, number, scripts, func([]string) bool { return false })
}

func callsEpoch(r *largeRound, number, scripts int, refused func(args []string) bool) Epoch {
	r.commands = slices.DeleteFunc(commands(), func(c command) bool {
		return onAllKeys(c.name) || slices.Contains([]string{"WATCH", "UNWATCH", "SWAPDB", "CLUSTER", "MIGRATE"}, c.name)
	})
	r.send(Step{Args: []string{"FUNCTION", "LOAD", "REPLACE", callsLibrary}})
	if r.chance(50) {
		r.send(Step{Args: []string{"HELLO", "3"}})
	}
	for range scripts {
		calls := randomCalls(r.generator, r.some(8))
		for slices.ContainsFunc(calls, refused) {
			calls = randomCalls(r.generator, r.some(8))
		}
		name := pick(r.generator, []string{"EVAL", "EVAL", "EVAL", "EVAL", "EVAL", "EVAL", "FCALL", "FCALL", "FCALL", "EVAL_RO"})
		if name == "EVAL_RO" && slices.ContainsFunc(calls, func(args []string) bool { return r.before(Step{Args: args}) != nil }) {
			name = "EVAL" // what comes before a command must have its effect
		}
		script := callsStep(name, pick(r.generator, [][]string{nil, nil, keysOf(calls[0]), keysOf(slices.Concat(calls...)), r.anyKeys(2)}), calls)
		switch r.rnd.IntN(10) {
		case 0:
			key := r.key()
			r.send(Step{Args: []string{"SET", key, "watched"}}, Step{Args: []string{"WATCH", key}})
			r.send(Step{Conn: 1, Args: []string{"APPEND", pick(r.generator, []string{key, r.key(), r.key()}), "!"}})
			fallthrough
		case 1:
			r.send(slices.Concat(plainSteps([][]string{{"MULTI"}}), plainSteps(randomCalls(r.generator, r.rnd.IntN(3))), []Step{script, {Args: []string{"EXEC"}}})...)
		case 2:
			r.send(Step{Args: []string{"SELECT", strconv.Itoa(r.rnd.IntN(4) / 3)}}, script)
		case 3, 4, 5:
			script.Batch = r.steps[len(r.steps)-1].Batch // a node may run the scripts of a pipeline together
			r.steps = append(r.steps, script)
		default:
			r.send(script)
		}
	}
	return Epoch{Number: number, Conns: 2, Steps: r.steps}.forPort(r.port)
}

// randomCalls makes n commands, and what has to come before them.
func randomCalls(g *generator, n int) (calls [][]string) {
	for range n {
		c := g.command()
		s := Step{Args: g.spoil(append([]string{c.name}, c.args(g)...))}
		calls = append(append(calls, g.before(s)...), s.Args)
	}
	return calls
}
