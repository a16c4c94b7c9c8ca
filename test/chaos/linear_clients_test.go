//go:build blackbox

package chaos

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/stress"
)

const (
	// linearPatience covers the recovery of a transaction, which can take five times the 800 ms of an operation.
	linearPatience = 5 * time.Second
	// mostUnknown limits the writes of a key that are unknown or under way, since the check is exponential in their number. A client whose last
	// operation failed has a lower limit. Otherwise the clients of a node that is cut off would use up the key before the other side has written it.
	mostUnknown, mostUnknownAfterFailure = 5, 2
)

const (
	swapScript     = `if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end redis.call('SET', KEYS[1], ARGV[2]) return 1`
	releaseScript  = `if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0`
	transferScript = `local from, to = KEYS[ARGV[1] + 1], KEYS[ARGV[2] + 1]
redis.call('SET', from, (redis.call('GET', from) or 0) - ARGV[3])
redis.call('INCRBY', to, ARGV[3])
return redis.call('MGET', unpack(KEYS))`
)

// dataType is a way to use a key. A verb that is listed twice is chosen twice as often.
type dataType struct {
	name  string
	verbs []linear.Verb
}

func dataTypes() []dataType {
	return []dataType{
		{"register", []linear.Verb{linear.Read, linear.Read, linear.Write, linear.Write, linear.Swap}},
		{"counter", []linear.Verb{linear.Read, linear.Add, linear.Add}},
		{"lock", []linear.Verb{linear.Read, linear.Acquire, linear.Acquire, linear.Acquire}},
		{"list", []linear.Verb{linear.Read, linear.Push, linear.Push, linear.Pop}},
		{"accounts", []linear.Verb{linear.Read, linear.Transfer, linear.Transfer, linear.Commit}},
	}
}

// subject is a key, or a group of accounts in one slot, with its history.
type subject struct {
	dataType
	key string

	// Under the mutex of histories.
	history []linear.Op // an operation under way is Unknown, so a copy can be checked at any time
	open    int         // writes that are unknown or under way
	last    string      // a recent value, for Swap
}

func (s *subject) accounts() (keys []string) {
	for i := range linear.Accounts {
		keys = append(keys, fmt.Sprintf("{%s}%d", s.key, i))
	}
	return keys
}

// command is the Redis command of an operation. For Commit it is the last command.
func (s *subject) command(op linear.Op) []string {
	switch op.Verb {
	case linear.Write:
		return []string{"SET", s.key, op.Value}
	case linear.Swap:
		return []string{"EVAL", swapScript, "1", s.key, op.Old, op.Value}
	case linear.Add:
		return []string{"INCRBY", s.key, strconv.Itoa(op.Amount)}
	case linear.Acquire:
		return []string{"SET", s.key, op.Value, "NX"}
	case linear.Release:
		return []string{"EVAL", releaseScript, "1", s.key, op.Value}
	case linear.Push:
		return []string{"RPUSH", s.key, op.Value}
	case linear.Pop:
		return []string{"LPOP", s.key}
	case linear.Transfer:
		return slices.Concat([]string{"EVAL", transferScript, strconv.Itoa(linear.Accounts)}, s.accounts(),
			[]string{strconv.Itoa(op.From), strconv.Itoa(op.To), strconv.Itoa(op.Amount)})
	case linear.Commit:
		return []string{"EXEC"}
	}
	switch s.name {
	case "list":
		return []string{"LRANGE", s.key, "0", "-1"}
	case "accounts":
		return append([]string{"MGET"}, s.accounts()...)
	}
	return []string{"GET", s.key}
}

// call enters an operation into a history and returns its index. It returns -1 for a write if the key has limit open writes already.
func (r *histories) call(s *subject, op linear.Op, limit int) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if op.Verb != linear.Read && op.Verb != linear.Release {
		if s.open >= limit {
			return -1
		}
		s.open++
	}
	op.Fate, op.Call = linear.Unknown, r.load.Elapsed()
	s.history = append(s.history, op)
	return len(s.history) - 1
}

// finish records the end of an operation.
func (r *histories) finish(s *subject, index int, reply stress.Reply) linear.Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	op := &s.history[index]
	op.Return, op.Fate, op.Reply = r.load.Elapsed(), fateOf(reply), strings.TrimSpace(reply.Text)
	if op.Fate == linear.Done {
		op.Reply = linear.Flatten([]byte(reply.Text))
		if op.Verb == linear.Write {
			s.last = op.Value
		}
	}
	if op.Verb != linear.Read && op.Verb != linear.Release && op.Fate != linear.Unknown {
		s.open--
	}
	return *op
}

// fateOf counts an EXEC that WATCH has aborted as refused.
func fateOf(r stress.Reply) linear.Fate {
	switch {
	case r.Outcome.NoEffect() || r.Text == "*-1\r\n":
		return linear.Refused
	case r.OK():
		return linear.Done
	}
	return linear.Unknown
}

func (r *histories) historyOf(s *subject) []linear.Op {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(s.history)
}

// recordedClient runs one operation at a time, at one node.
type recordedClient struct {
	*histories
	w      *stress.Worker
	id     int
	failed bool // the last operation
	serial int

	lock      *subject // that the client holds, or may hold
	token     string
	releasing int // attempts so far
}

// run is the client's step. At each tick, half of the clients use the same key.
func (c *recordedClient) run(w *stress.Worker) {
	c.w = w
	c.mu.Lock()
	s := c.inUse[c.ticks()%len(c.inUse)]
	if w.Rand.IntN(2) == 0 {
		s = stress.Pick(w.Rand, c.inUse...)
	}
	last := s.last
	c.mu.Unlock()
	if c.lock != nil && (c.failed || w.Rand.IntN(3) == 0) {
		c.release()
	} else {
		c.step(s, last)
	}
	w.Home = c.id + c.releasing // a release that has failed is repeated at the next node
}

func (c *recordedClient) step(s *subject, last string) {
	c.serial++
	op := linear.Op{Verb: s.verbs[c.w.Rand.IntN(len(s.verbs))]}
	switch op.Verb {
	case linear.Swap:
		op.Old = last
		fallthrough
	case linear.Write, linear.Acquire, linear.Push:
		op.Value = fmt.Sprintf("c%d.%d", c.id, c.serial)
	case linear.Transfer, linear.Commit:
		order := c.w.Rand.Perm(linear.Accounts)
		op.From, op.To = order[0], order[1]
		fallthrough
	case linear.Add:
		op.Amount = 1 + c.w.Rand.IntN(1e9) // so that no two sets of amounts are likely to have the same sum
	}
	switch {
	case op.Verb == linear.Commit:
		c.watchAndCommit(s, op)
	case op.Verb == linear.Acquire && c.lock != nil:
		c.do(s, linear.Op{Verb: linear.Read})
	case op.Verb == linear.Acquire:
		if got := c.do(s, op); got.Verb == linear.Acquire && (got.Fate == linear.Unknown || got.Reply == "OK") {
			c.lock, c.token = s, op.Value
		}
	default:
		c.do(s, op)
	}
}

func (c *recordedClient) release() {
	c.releasing++
	if c.do(c.lock, linear.Op{Verb: linear.Release, Value: c.token}).Fate == linear.Done {
		c.lock, c.releasing = nil, 0
	}
}

// watchAndCommit computes a transfer in the client. A connection that stops halfway is closed, which ends its WATCH and MULTI.
func (c *recordedClient) watchAndCommit(s *subject, op linear.Op) {
	keys := s.accounts()
	if c.prepare(append([]string{"WATCH"}, keys...)...) {
		if seen := c.do(s, linear.Op{Verb: linear.Read}); seen.Fate == linear.Done {
			op.Old, op.Value = seen.Reply, op.Moved(seen.Reply)
			balances := strings.Split(op.Value, ",")
			if c.prepare("MULTI") && c.prepare("SET", keys[op.From], balances[op.From]) && c.prepare("SET", keys[op.To], balances[op.To]) &&
				c.do(s, op).Fate == linear.Done {
				return
			}
		}
	}
	c.w.HangUp()
}

// prepare sends a command that changes only the connection.
func (c *recordedClient) prepare(args ...string) bool {
	c.failed = !c.w.Run("preparing", args).OK()
	return !c.failed
}

// do runs and records an operation. It reads instead if the key may take no more writes.
func (c *recordedClient) do(s *subject, op linear.Op) linear.Op {
	op.Client, op.Node = c.id, c.w.Node.Number
	limit := mostUnknown
	if c.failed {
		limit = mostUnknownAfterFailure
	}
	index := c.call(s, op, limit)
	if index < 0 {
		if op.Verb == linear.Commit {
			return linear.Op{Fate: linear.Refused}
		}
		return c.do(s, linear.Op{Verb: linear.Read})
	}
	reply := c.w.Run(s.name+" "+string(op.Verb), s.command(op))
	if op.Verb == linear.Commit && reply.Text == "*2\r\n+OK\r\n+OK\r\n" {
		reply.Text = "+OK\r\n"
	}
	c.failed = !reply.OK()
	return c.finish(s, index, reply)
}
