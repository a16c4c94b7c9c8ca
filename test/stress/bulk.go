package stress

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// Bulk is many commands whose replies are known.
type Bulk struct {
	Count   int
	Command func(i int) (args []string, want string) // want is the whole reply; several goroutines may call it
	Setup   []string                                 // the first command of each connection; may be nil
	// Patience is for how long a command is repeated after TIMEOUT or a refusal, which a busy machine can cause. With 0 it is not repeated.
	Patience time.Duration
}

const bulkPipeline = 200

// Run shares the commands between one connection for each address. It returns how many it repeated. A wrong reply ends the test.
func (b Bulk) Run(t testing.TB, addrs ...string) (repeats int) {
	t.Helper()
	var running sync.WaitGroup
	var repeated atomic.Int64
	errs := make([]error, len(addrs))
	for i, addr := range addrs {
		c := harness.Dial(t, addr)
		if b.Setup != nil {
			reply := c.Do(b.Setup...)
			harness.Must(t, harness.Unless(reply == "+OK\r\n", "%.80q: %q", b.Setup, reply))
		}
		running.Go(func() {
			defer func() { _ = c.Close() }() // no reply is due
			for from := i * bulkPipeline; from < b.Count && errs[i] == nil; from += len(addrs) * bulkPipeline {
				errs[i] = b.pipeline(c, from, &repeated)
			}
		})
	}
	running.Wait()
	harness.Must(t, errors.Join(errs...))
	return int(repeated.Load())
}

func (b Bulk) pipeline(c *harness.Conn, from int, repeated *atomic.Int64) error {
	type command struct {
		args []string
		want string
	}
	due := make([]command, min(bulkPipeline, b.Count-from))
	for i := range due {
		due[i].args, due[i].want = b.Command(from + i)
	}
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		var request []byte
		for _, d := range due {
			request = harness.AppendCommand(request, d.args...)
		}
		if err := c.Send(request); err != nil {
			return err
		}
		var again []command
		for _, d := range due {
			reply, err := c.Receive()
			if err == nil && string(reply) == d.want {
				continue
			}
			if err != nil || !slices.Contains([]ledger.Outcome{ledger.Timeout, ledger.Refused}, ledger.OutcomeOf(string(reply))) || time.Since(began) >= b.Patience {
				return errors.Join(fmt.Errorf("%.40q at %s: %.120q, want %.80q", d.args, c.RemoteAddr(), reply, d.want), err)
			}
			again = append(again, d)
		}
		if due = again; len(due) == 0 {
			return nil
		}
		repeated.Add(int64(len(due)))
	}
}

// String returns the reply that has a value.
func String(value string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(value), value) }

// Dataset is so many keys that begin with "data:". Each value has ValueBytes, and follows from the key.
type Dataset int

// ValueBytes is the length of each value of a Dataset.
const ValueBytes = 100

// Entry returns key i and its value.
func (Dataset) Entry(i int) (key, value string) {
	return "data:" + strconv.Itoa(i), fmt.Sprintf("%0*d", ValueBytes, i)
}

// Write sets all keys through the forwarding ports of some nodes, and returns how many writes it repeated.
func (d Dataset) Write(t testing.TB, nodes ...*harness.Node) (repeats int) {
	t.Helper()
	return d.run(t, nodes, func(i int) ([]string, string) {
		key, value := d.Entry(i)
		return []string{"SET", key, value}, "+OK\r\n"
	})
}

// Check reads each key through one of some nodes.
func (d Dataset) Check(t testing.TB, nodes ...*harness.Node) {
	t.Helper()
	d.run(t, nodes, func(i int) ([]string, string) {
		key, value := d.Entry(i)
		return []string{"GET", key}, String(value)
	})
}

func (d Dataset) run(t testing.TB, nodes []*harness.Node, command func(int) ([]string, string)) int {
	t.Helper()
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Forward, n.Forward)
	}
	return Bulk{Count: int(d), Command: command, Patience: 20 * time.Second}.Run(t, addrs...)
}
