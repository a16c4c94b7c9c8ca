//go:build blackbox

package chaos

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/rondokv/rondo/internal/test/linear"
	"github.com/rondokv/rondo/internal/test/serial"
)

const (
	listsInGroup = 6
	// stepsScript takes pairs of a list and a value. The value 0 stands for a read.
	stepsScript = `local replies = {}
for i = 1, #ARGV, 2 do
  replies[#replies + 1] = ARGV[i + 1] == '0' and redis.call('LRANGE', ARGV[i], 0, -1) or redis.call('RPUSH', ARGV[i], ARGV[i + 1])
end
return replies`
)

// lists is a workload of appends and reads. Each fault gets a new group of lists, so that the lists stay short.
type lists struct {
	// Under the journal's mutex.
	group   int
	value   int // the last that was appended
	history []serial.Txn
}

func listKey(group, i int) string { return fmt.Sprintf("list:%d:%d", group, i) }

// step runs a random transaction on the current group. Single commands are mixed in, because they lock keys in another way.
func (l *lists) step(c *txnClient) {
	form, count := pick(c.rng, byMulti, byMulti, byDeclared, byUndeclared, byCommand), 2+c.rng.IntN(4)
	if form == byCommand {
		count = 1
	}
	steps := make([]serial.Step, count)
	c.mu.Lock()
	for i := range steps {
		steps[i].Key = listKey(l.group, c.rng.IntN(listsInGroup))
		if c.rng.IntN(2) == 0 {
			l.value++
			steps[i].Value = l.value
		}
	}
	c.mu.Unlock()
	l.run(c, form, steps)
}

// run sends a transaction and records it.
func (l *lists) run(c *txnClient, form string, steps []serial.Step) result {
	var commands [][]string
	var keys, args []string
	for _, s := range steps {
		keys, args = append(keys, s.Key), append(args, s.Key, strconv.Itoa(s.Value))
		if s.Value == 0 {
			commands = append(commands, []string{"LRANGE", s.Key, "0", "-1"})
		} else {
			commands = append(commands, []string{"RPUSH", s.Key, strconv.Itoa(s.Value)})
		}
	}
	switch form {
	case byMulti:
		commands = multi(commands)
	case byDeclared, byUndeclared:
		commands = [][]string{eval(form, stepsScript, keys, args)}
	}
	r := c.run("lists by "+form, commands...)
	if r.fate == linear.Done {
		replies := r.values
		if form == byCommand && steps[0].Value == 0 {
			replies = []number{{list: r.values}}
		}
		for i := range steps {
			steps[i].Length, steps[i].Seen = replies[i].n, integers(replies[i].list)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	l.history = append(l.history, serial.Txn{Node: c.node.number, Form: form, Steps: steps, Call: r.call, Return: r.ret, Fate: r.fate})
	return r
}

// close appends to each list of a group and reads it, in one transaction. That fails while a list is locked, and it reveals lost appends.
// REQUIRES: the clients have stopped.
func (l *lists) close(c *txnClient, group int) error {
	var steps []serial.Step
	for i := range listsInGroup {
		l.value++
		steps = append(steps, serial.Step{Key: listKey(group, i), Value: l.value}, serial.Step{Key: listKey(group, i)})
	}
	if r := l.run(c, byMulti, steps); r.fate != linear.Done {
		return errors.New(r.reply)
	}
	return nil
}
