//go:build blackbox

package chaos

import (
	"fmt"
	"strconv"
	"sync"

	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/serial"
	"github.com/rondokv/rondo/test/stress"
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
	load *stress.Load

	mu      sync.Mutex
	group   int
	value   int // the last that was appended
	history []serial.Txn
}

func listKey(group, i int) string { return fmt.Sprintf("list:%d:%d", group, i) }

func (l *lists) nextGroup() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.group++
}

// step runs a random transaction on the current group. Single commands are mixed in, because they lock keys in another way.
func (l *lists) step(w *stress.Worker) {
	form, count := stress.Pick(w.Rand, byMulti, byMulti, byDeclared, byUndeclared, byCommand), 2+w.Rand.IntN(4)
	if form == byCommand {
		count = 1
	}
	steps := make([]serial.Step, count)
	l.mu.Lock()
	for i := range steps {
		steps[i].Key = listKey(l.group, w.Rand.IntN(listsInGroup))
		if w.Rand.IntN(2) == 0 {
			l.value++
			steps[i].Value = l.value
		}
	}
	l.mu.Unlock()
	l.run(w, form, steps)
}

// run sends a transaction and records it.
func (l *lists) run(w *stress.Worker, form string, steps []serial.Step) result {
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
		commands = stress.Multi(commands...)
	case byDeclared, byUndeclared:
		commands = [][]string{eval(form, stepsScript, keys, args)}
	}
	r := transact(l.load, w, "lists by "+form, commands...)
	if r.fate == linear.Done {
		replies := r.values
		if form == byCommand && steps[0].Value == 0 {
			replies = []number{{list: r.values}}
		}
		for i := range steps {
			steps[i].Length, steps[i].Seen = replies[i].n, integers(replies[i].list)
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.history = append(l.history, serial.Txn{Node: w.Node.Number, Form: form, Steps: steps, Call: r.call, Return: r.ret, Fate: r.fate})
	return r
}

// close appends to each list of a group and reads it, in one transaction. That fails while a list is locked, and it reveals lost appends.
// REQUIRES: the clients have stopped.
func (l *lists) close(w *stress.Worker, group int) error {
	var steps []serial.Step
	for i := range listsInGroup {
		l.value++
		steps = append(steps, serial.Step{Key: listKey(group, i), Value: l.value}, serial.Step{Key: listKey(group, i)})
	}
	return l.run(w, byMulti, steps).err()
}
