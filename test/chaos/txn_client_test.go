//go:build blackbox

package chaos

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/stress"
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

// result is how a transaction ended.
type result struct {
	call, ret time.Duration
	fate      linear.Fate
	reply     string
	values    []number // of the reply, if the fate is Done
}

// transact sends a transaction whose reply consists of integers.
func transact(l *stress.Load, w *stress.Worker, kind string, commands ...[]string) result {
	call := l.Elapsed()
	reply := w.Run(kind, commands...)
	r := result{call: call, ret: l.Elapsed(), fate: fateOf(reply)}
	if r.fate == linear.Done {
		lines := strings.Split(reply.Text, "\r\n")
		v, ok := parseNumber(&lines)
		if r.values = v.list; reply.Text[0] != '*' {
			r.values = []number{v}
		}
		if ok {
			return r
		}
		r.fate, w.Failed = linear.Unknown, true
		w.Report("replies", fmt.Errorf("%s: %s: %s", w.Node, kind, reply))
	}
	r.reply = reply.String()
	return r
}

// err returns an error unless the transaction is done.
func (r result) err() error { return harness.Unless(r.fate == linear.Done, "%s", r.reply) }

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

// eval is a call of a script. The script finds the names of its keys in ARGV, so it runs the same with and without declared keys.
func eval(form, script string, keys, args []string) []string {
	if form == byUndeclared {
		keys = nil
	}
	return append(append([]string{"EVAL", script, strconv.Itoa(len(keys))}, keys...), args...)
}
