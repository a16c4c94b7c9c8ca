//go:build blackbox

package crash

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

// errKey is what a look at a key found instead of a value.
var errKey = errors.New("error reply")

// look is what a key showed.
type look struct {
	state ledger.State
	raw   []byte // of the value
	err   error  // errKey, or bytes that nobody wrote
}

// readKeys looks at keys, many at a time.
func readKeys(t *testing.T, c *harness.Conn, keys []string) map[string]look {
	t.Helper()
	const together = 100
	seen := make(map[string]look, len(keys))
	for len(keys) > 0 {
		batch := keys[:min(together, len(keys))]
		keys = keys[len(batch):]
		var out []byte
		for _, key := range batch {
			out = harness.AppendCommand(out, "GET", key)
			out = harness.AppendCommand(out, "PTTL", key)
		}
		if err := c.Send(out); err != nil {
			t.Fatal(err)
		}
		for _, key := range batch {
			seen[key] = readKey(t, c, key)
		}
	}
	return seen
}

func readKey(t *testing.T, c *harness.Conn, key string) look {
	t.Helper()
	value, err := c.Receive()
	if err != nil {
		t.Fatalf("GET %s: %v", key, err)
	}
	ttl, err := c.Receive()
	if err != nil {
		t.Fatalf("PTTL %s: %v", key, err)
	}
	if value[0] == '-' || ttl[0] == '-' {
		return look{err: fmt.Errorf("%w: %q, %q", errKey, value, ttl)}
	}
	raw, ok := bulk(value)
	if !ok {
		return look{state: ledger.State{Absent: true}}
	}
	seq, ok := Parse(key, raw)
	if !ok {
		return look{raw: raw, err: fmt.Errorf("%s holds what nobody wrote: %.100q", key, raw)}
	}
	return look{state: ledger.State{Number: int(seq), Expires: string(ttl) != ":-1\r\n"}, raw: raw}
}

// bulk is the payload of a bulk string; false for nil.
func bulk(reply []byte) ([]byte, bool) {
	_, body, ok := bytes.Cut(reply, []byte("\r\n"))
	if reply[0] != '$' || !ok || string(reply) == "$-1\r\n" {
		return nil, false
	}
	return bytes.TrimSuffix(body, []byte("\r\n")), true
}

// getInt reads a counter; an absent one is 0.
func getInt(c *harness.Conn, key string) int { return number(c.Do("GET", key)) }

// number is stress.Reply.Number for the text of a reply.
func number(reply string) int {
	return stress.Reply{Text: reply, Outcome: ledger.OutcomeOf(reply)}.Number()
}

// info is one field of INFO; empty when there is none.
func info(c *harness.Conn, field string) string {
	for line := range strings.Lines(c.Do("INFO", "everything")) {
		if value, ok := strings.CutPrefix(line, field+":"); ok {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// dbSize waits until keys are counted and returns how many there are.
func dbSize(t *testing.T, c *harness.Conn) int {
	t.Helper()
	var reply string
	harness.Until(t, time.Minute, "the keys are counted", func() bool {
		reply = c.Do("DBSIZE")
		return !strings.HasPrefix(reply, "-UNAVAILABLE Rondo is counting")
	})
	return number(reply)
}
