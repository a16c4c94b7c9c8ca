package differential

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

// runCalls is a script that runs the commands in ARGV, each preceded by its length, and returns their replies.
const runCalls = `local replies, i = {}, 1
while i <= #ARGV do
  local n = tonumber(ARGV[i])
  replies[#replies+1] = redis.pcall(unpack(ARGV, i+1, i+n))
  i = i + n + 1
end
return replies`

// callsLibrary has runCalls as the function callsFunction.
const (
	callsFunction = "run_calls"
	callsLibrary  = "#!lua name=calls\nredis.register_function('" + callsFunction + "', function(KEYS, ARGV) " + runCalls + " end)"
)

// largeSizes lie on both sides of the limits at which a node changes how it stores or reads a collection: the packed row (about 20
// elements), long replies (512) and ranks found by counts (1,000).
var largeSizes = []int{0, 3, 60, 520, 1010, 1300, 2600}

// largeNames is how many names of fields and members there are.
const largeNames = 3000

// collectionType is what the generator of large collections knows of one type.
type collectionType struct {
	tag    string
	add    string                            // the command that adds elements
	entry  func(*generator, string) []string // the arguments that add one element of that name
	reads  func(g *generator, key, other string) [][]string
	writes func(g *generator, key, other string) [][]string
}

func collectionTypes() []collectionType {
	bare := func(_ *generator, name string) []string { return []string{name} }
	return []collectionType{
		{"{t}z", "ZADD", func(g *generator, name string) []string { return []string{g.farScore(), name} }, largeRankedReads, largeRankedWrites},
		{"{t}x", "ZADD", func(_ *generator, name string) []string { return []string{"0", name} }, largeLexReads, largeLexWrites},
		{"{t}l", "RPUSH", bare, largeListReads, largeListWrites},
		{"{t}s", "SADD", bare, largeSetReads, largeSetWrites},
		{"{t}h", "HSET", func(g *generator, name string) []string { return []string{name, g.farScore()} }, largeHashReads, largeHashWrites},
	}
}

// NewLargeRound makes a script that fills collections of one type, runs many reads and writes on them within Lua scripts and
// transactions, and then reads what these have left.
func NewLargeRound(port Port, seed uint64, round int) []Step {
	g := &generator{rnd: rand.New(rand.NewPCG(seed, uint64(round)))}
	types := collectionTypes()
	r := largeRound{generator: g, collectionType: types[round%len(types)]}
	for _, key := range r.keys() {
		if fill := r.fill(key, pick(g, largeSizes)); fill != nil {
			r.send(Step{Args: fill})
		}
	}
	for range 6 {
		r.atomically()
		for range 4 {
			r.send(Step{Args: r.call(0)})
		}
	}
	return Epoch{Number: round, Steps: r.steps}.forPort(port).Steps
}

type largeRound struct {
	*generator
	collectionType
	steps []Step
}

func (r *largeRound) keys() []string { return []string{r.tag + "1", r.tag + "2"} }

// send adds steps that are sent as one pipeline.
func (r *largeRound) send(steps ...Step) {
	batch := len(r.steps)
	for _, s := range steps {
		s.Batch = batch
		r.steps = append(r.steps, s)
	}
}

// atomically adds a Lua script, a transaction, a transaction with a script in it, or a pipeline, whose writes a node may join.
func (r *largeRound) atomically() {
	n, writes := pick(r.generator, []int{2, 4, 8, 20, 120}), pick(r.generator, []int{20, 50, 80})
	multi, exec := []Step{{Args: []string{"MULTI"}}}, []Step{{Args: []string{"EXEC"}}}
	switch r.rnd.IntN(8) {
	case 0:
		r.send(r.script("EVAL_RO", r.calls(n, 0)))
	case 1, 2:
		r.send(slices.Concat(multi, plainSteps(r.calls(n, writes)), exec)...)
	case 3:
		script := []Step{r.script("EVAL", r.calls(n, writes))}
		r.send(slices.Concat(multi, plainSteps(r.calls(3, writes)), script, plainSteps(r.calls(3, writes)), exec)...)
	case 4:
		r.send(plainSteps(r.calls(min(n, 20), writes))...)
	default:
		r.send(r.script("EVAL", r.calls(n, writes)))
	}
}

func plainSteps(calls [][]string) (steps []Step) {
	for _, args := range calls {
		steps = append(steps, Step{Args: args})
	}
	return steps
}

// script makes the step that runs calls in Lua. It declares both keys, one or none.
func (r *largeRound) script(name string, calls [][]string) Step {
	return callsStep(name, r.keys()[:r.rnd.IntN(3)], calls)
}

// callsStep makes an EVAL or FCALL, or one of their variants, that runs calls.
func callsStep(name string, declared []string, calls [][]string) Step {
	program := runCalls
	if strings.HasPrefix(name, "FCALL") {
		program = callsFunction
	}
	args := slices.Concat([]string{name, program, strconv.Itoa(len(declared))}, declared)
	for _, call := range calls {
		args = append(append(args, strconv.Itoa(len(call))), call...)
	}
	return Step{Args: args}
}

// scriptCalls returns the commands of a script that callsStep has made; nil for any other command.
func scriptCalls(args []string) (calls [][]string) {
	if len(args) < 3 || args[1] != runCalls && args[1] != callsFunction {
		return nil
	}
	declared, _ := strconv.Atoi(args[2]) // callsStep has written the numbers
	for rest := args[3+declared:]; len(rest) > 0; {
		n, _ := strconv.Atoi(rest[0])
		calls, rest = append(calls, rest[1:1+n]), rest[1+n:]
	}
	return calls
}

func (r *largeRound) calls(n, percentWrites int) [][]string {
	calls := make([][]string, n)
	for i := range calls {
		calls[i] = r.call(percentWrites)
	}
	return calls
}

// call makes one command, mostly on the first key.
func (r *largeRound) call(percentWrites int) []string {
	key, other := r.keys()[0], r.keys()[1]
	if r.chance(25) {
		key, other = other, key
	}
	switch write := r.chance(percentWrites); {
	case write && r.chance(8):
		return pick(r.generator, [][]string{
			{"DEL", key}, {"DEL", key}, {"RENAME", key, other}, {"COPY", key, other, "REPLACE"}, {"COPY", other, key, "REPLACE"},
			{"EXPIRE", key, "10000"}, {"PEXPIRE", key, "0"}, {"PERSIST", key},
		})
	case write && r.chance(4):
		return r.fill(key, pick(r.generator, largeSizes[1:6]))
	case write && r.chance(30):
		return r.fill(key, r.some(3))
	case write:
		return pick(r.generator, r.writes(r.generator, key, other))
	case r.chance(8):
		return []string{pick(r.generator, []string{"EXISTS", "TYPE", "TTL"}), key}
	}
	return pick(r.generator, r.reads(r.generator, key, other))
}

// fill makes the command that adds n elements; nil for none.
func (r *largeRound) fill(key string, n int) []string {
	if n == 0 {
		return nil
	}
	args, first := []string{r.add, key}, r.rnd.IntN(largeNames)
	for i := range n {
		args = append(args, r.entry(r.generator, "e"+strconv.Itoa((first+i)%largeNames))...)
	}
	return args
}
