//go:build blackbox

package chaos

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
	"github.com/rondokv/rondo/internal/test/linear"
)

// txnPatience is above the time of a recovery, so that most transactions end with a reply that the checks can hold the cluster to.
const txnPatience = 12 * time.Second

// The forms in which a transaction is sent.
const (
	byMulti      = "MULTI"
	byWatch      = "WATCH"
	byDeclared   = "Lua, declared"
	byUndeclared = "Lua, undeclared"
	byCommand    = "command"
	byRunaway    = "Lua, endless"
)

// journal has the state that the clients of transactions share. Its mutex also guards the histories of the workloads.
type journal struct {
	began     time.Time
	rushUntil atomic.Int64 // a duration since began

	mu         sync.Mutex
	members    []*node
	fault      string
	byFault    map[string]outcomeCounts
	byKind     map[string]outcomeCounts
	unexpected []string
	violations map[string][]error // by workload
}

func newJournal(began time.Time) *journal {
	return &journal{began: began, fault: "none", byFault: map[string]outcomeCounts{}, byKind: map[string]outcomeCounts{}, violations: map[string][]error{}}
}

// note records a violation, unless err is nil.
func (j *journal) note(workload string, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err != nil {
		j.violations[workload] = append(j.violations[workload], fmt.Errorf("at %v, %s: %w", time.Since(j.began).Round(time.Millisecond), j.fault, err))
	}
}

func (j *journal) violated(workload string) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.violations[workload]) > 0
}

// result is how a transaction ended.
type result struct {
	call, ret time.Duration
	fate      linear.Fate
	reply     string
	values    []number // of the reply, if the fate is Done
}

// txnClient sends one transaction at a time to a node's forwarding port.
type txnClient struct {
	*journal
	rng   *rand.Rand
	level string // empty for the default level
	node  *node
	conn  *harness.Conn
}

func (c *txnClient) moveTo(n *node) {
	if c.node != n {
		c.hangUp()
		c.node = n
	}
}

func (c *txnClient) hangUp() {
	if c.conn != nil {
		_ = c.conn.Close() // no reply is due
		c.conn = nil
	}
}

// exchange sends commands as one pipeline, and returns the last reply. It returns the first error instead if the last reply is EXECABORT.
func (c *txnClient) exchange(commands ...[]string) (reply []byte, end Outcome) {
	if c.conn == nil && !c.connect() {
		return nil, Unreached
	}
	var request, firstError []byte
	for _, command := range commands {
		request = harness.AppendCommand(request, command...)
	}
	err := c.conn.Send(request)
	for i := 0; i < len(commands) && err == nil; i++ {
		if reply, err = c.conn.Receive(); err == nil && reply[0] == '-' && firstError == nil {
			firstError = reply
		}
	}
	if err != nil {
		c.hangUp()
		return nil, Silent
	}
	if bytes.HasPrefix(reply, []byte("-EXECABORT")) {
		reply = firstError
	}
	return reply, OutcomeOf(reply)
}

func (c *txnClient) connect() bool {
	conn, err := harness.Connect(c.node.forward)
	if err != nil {
		return false
	}
	c.conn, conn.Timeout = conn, txnPatience
	if c.level != "" {
		if _, end := c.exchange([]string{"CONSISTENCY", c.level}); end != OK {
			c.hangUp()
		}
	}
	return c.conn != nil
}

// run sends a transaction, and counts its outcome under the name kind.
func (c *txnClient) run(kind string, commands ...[]string) result {
	r := result{call: time.Since(c.began), fate: linear.Unknown}
	reply, end := c.exchange(commands...)
	r.ret = time.Since(c.began)
	switch {
	case string(reply) == "*-1\r\n":
		r.fate, kind = linear.Refused, kind+", aborted"
	case overran(reply):
		r.fate, kind = linear.Refused, kind+", overran"
	case end == Refused || end == Full || end == Unreached:
		r.fate = linear.Refused
	case end == OK:
		lines := strings.Split(string(reply), "\r\n")
		if v, ok := parseNumber(&lines); !ok {
			end = Other
		} else if r.fate, r.values = linear.Done, v.list; reply[0] != '*' {
			r.values = []number{v}
		}
	}
	if r.fate != linear.Done {
		r.reply = fmt.Sprintf("%s %.300q", end, reply)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if end == Other || end == Moved {
		c.unexpected = append(c.unexpected, fmt.Sprintf("%v, node %d, %s: %s", r.ret, c.node.number, kind, r.reply))
	}
	c.byFault[c.fault] = c.byFault[c.fault].with(end, r.ret-r.call)
	c.byKind[kind] = c.byKind[kind].with(end, r.ret-r.call)
	return r
}

// number is a reply that consists of integers: one integer, or a list. A missing key and OK count as 0.
type number struct {
	n    int
	list []number
}

// parseNumber takes one RESP2 reply from the front of its lines. It returns false if the reply contains an error or other text.
func parseNumber(lines *[]string) (v number, ok bool) {
	next := func() (line string) {
		line, *lines = (*lines)[0], (*lines)[1:]
		return line
	}
	line := next()
	if line == "$-1" || line == "+OK" {
		return v, true
	}
	text := line[1:]
	if line[0] == '$' {
		text = next()
	}
	n, err := strconv.Atoi(text)
	if line[0] != '*' {
		return number{n: n}, err == nil
	}
	for range n {
		element, ok := parseNumber(lines)
		if !ok {
			return v, false
		}
		v.list = append(v.list, element)
	}
	return v, true
}

func integers(values []number) (all []int) {
	for _, v := range values {
		all = append(all, v.n)
	}
	return all
}

// multi wraps commands in MULTI and EXEC.
func multi(commands [][]string) [][]string {
	return append(append([][]string{{"MULTI"}}, commands...), []string{"EXEC"})
}

// eval is a call of a script. The script finds the names of its keys in ARGV, so it runs the same with and without declared keys.
func eval(form, script string, keys, args []string) []string {
	if form == byUndeclared {
		keys = nil
	}
	return append(append([]string{"EVAL", script, strconv.Itoa(len(keys))}, keys...), args...)
}

func pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }
