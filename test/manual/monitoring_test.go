//go:build blackbox

package manual

import (
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestTransactionMetrics checks that each metric of the page's table rises from 0 under contested writes, in /metrics and in INFO.
func TestTransactionMetrics(t *testing.T) {
	rows := regexp.MustCompile("(?m)^\\| `(rondo_\\w+)` \\| `(\\w+)` \\|").FindAllStringSubmatch(read(t, docs+"monitoring.md"), -1)
	if len(rows) != 10 {
		t.Fatalf("the page lists %d metrics of transactions", len(rows))
	}
	ring := harness.StartRing(t, 3, harness.Options{})
	var admins, writers []*harness.Conn
	for _, n := range ring.Nodes {
		admins = append(admins, harness.Dial(t, n.Forward))
		for range 3 {
			writers = append(writers, harness.Dial(t, n.Forward))
		}
	}
	for _, row := range rows {
		if metric, field := sum(t, ring, row[1], ""), infoSum(t, admins, row[2]); metric != 0 || field != 0 {
			t.Errorf("before any write, %s is %v and %s is %v", row[1], metric, row[2], field)
		}
	}
	for _, risen := range []func(row []string) bool{
		func(row []string) bool { return infoSum(t, admins, row[2]) > 0 },
		func(row []string) bool { return sum(t, ring, row[1], "") > 0 },
	} {
		left := slices.Clone(rows)
		await(t, "every metric has risen", func() bool {
			contest(t, writers, func() { left = slices.DeleteFunc(left, risen) })
			return len(left) == 0
		}, &left)
	}
	var age float64
	await(t, "all transactions are finished", func() bool {
		age = sum(t, ring, "rondo_oldest_transaction_seconds", "")
		return age == 0
	}, &age)
}

// contest writes the same keys from all connections at once: one key at LINEAR and at QUORUM, several slots in one transaction, and several
// slots one by one. It calls meanwhile before it waits for the replies, since only a transaction that is under way has an age.
func contest(t *testing.T, writers []*harness.Conn, meanwhile func()) {
	t.Helper()
	const commands = 9
	// Small transactions on hot keys go to one coordinator, and so never conflict.
	del := []string{"AT", "LINEAR", "DEL", "a", "b", "c", "d", "e", "f", "g", "h"}
	for i := range 256 {
		del = append(del, "{a}"+strconv.Itoa(i))
	}
	for i, c := range writers {
		out := harness.AppendCommand(nil, "AT", []string{"LINEAR", "LINEAR", "QUORUM"}[i%3], "INCR", "n")
		out = harness.AppendCommand(out, del...)
		for _, words := range [commands - 2][]string{
			{"GET", "a"}, {"CONFIG", "SET", "multi-by-slot", "yes"}, {"MULTI"}, {"SET", "p", "1"}, {"SET", "q", "1"}, {"EXEC"}, {"MGET", "p", "q"},
		} {
			out = harness.AppendCommand(out, words...)
		}
		if err := c.Send(out); err != nil {
			t.Fatal(err)
		}
	}
	meanwhile()
	for _, c := range writers {
		for range commands {
			if _, err := c.Receive(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// infoSum adds up a field of INFO.
func infoSum(t *testing.T, nodes []*harness.Conn, field string) (total float64) {
	t.Helper()
	line := regexp.MustCompile(`\n` + field + `:(.*)\r`)
	for _, c := range nodes {
		found := line.FindAllStringSubmatch(c.Do("INFO", "everything"), -1)
		if len(found) != 1 {
			t.Fatalf("INFO has %d fields named %s", len(found), field)
		}
		value, err := strconv.ParseFloat(found[0][1], 64)
		if err != nil {
			t.Fatal(err)
		}
		total += value
	}
	return total
}

// await repeats a step until it reports success. A failure prints the state.
func await[T any](t *testing.T, goal string, step func() bool, state *T) {
	t.Helper()
	for deadline := time.Now().Add(30 * time.Second); !step(); {
		if time.Now().After(deadline) {
			t.Fatalf("waiting until %s: %v", goal, *state)
		}
	}
}
