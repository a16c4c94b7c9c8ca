//go:build blackbox

package backups

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// TestRestoreLosesNoAcknowledgedWrite writes before and after the last check of a restore without --replace.
func TestRestoreLosesNoAcknowledgedWrite(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			t.Parallel()
			s := newArchived(t).cluster(nodes, harness.Options{})
			s.do("+OK", "SET", "when", "before")
			s.backUp("monday").expect(0)
			s.do(":1", "DEL", "when")
			post := s.prepare(adminapi.RestoreRequest{Name: "monday"})

			s.do("+OK", "SET", "during", "the download")
			if err := post(adminapi.RestoreSwitch); err == nil || !strings.Contains(err.Error(), "has keys") {
				t.Fatalf("the switch of a cluster that has got a key: %v", err)
			}
			for _, n := range s.nodes {
				if got := harness.Dial(t, n.Forward).Do("AT", "ALL", "DEL", "during"); !strings.HasPrefix(got, ":") {
					t.Fatalf("a write after the failed switch: %q", got)
				}
			}

			var writers sync.WaitGroup
			refusals := make(chan string, len(lateWrites)*nodes)
			for i := range cap(refusals) {
				c := harness.Dial(t, s.nodes[i%nodes].Forward)
				writers.Go(func() { refusals <- writeBehindTheFence(t, c, lateWrites[i/nodes]) })
			}
			harness.Must(t, post(adminapi.RestoreSwitch))
			writers.Wait()
			close(refusals)
			seen := false
			for refusal := range refusals {
				seen = seen || strings.Contains(refusal, "restore")
			}
			if !seen && nodes > 1 { // a standalone node may stop before it gets another command
				t.Error("no write was refused for the restore")
			}
			s.await("the restored cluster serves", func() bool {
				c, err := harness.Connect(s.nodes[0].Forward)
				if err != nil {
					return false
				}
				defer c.Close()
				got, _ := try(c, "GET", "when")
				return strings.Contains(got, "before")
			})
		})
	}
}

var lateWrites = [][]string{
	{"SET", "late", "x"},
	{"AT", "ONE", "SET", "late", "x"},
	{"MSET", "a", "x", "b", "x"},
	{"EVAL", "return redis.call('INCR', KEYS[1])", "1", "late"},
}

// writeBehindTheFence repeats a write that adds no key until it fails, and returns that error. After it, a write that adds a key must fail too.
func writeBehindTheFence(t *testing.T, c *harness.Conn, write []string) (refusal string) {
	for !strings.HasPrefix(refusal, "-UNAVAILABLE") {
		var err error
		if refusal, err = try(c, "DEL", "absent"); err != nil {
			return ""
		}
	}
	if got, err := try(c, write...); err == nil && !strings.HasPrefix(got, "-") {
		t.Errorf("%q after %q: %q", write, refusal, got)
	}
	return refusal
}

// try sends a command to a node that may close the connection.
func try(c *harness.Conn, args ...string) (string, error) {
	if err := c.Send(harness.AppendCommand(nil, args...)); err != nil {
		return "", err
	}
	reply, err := c.Receive()
	return string(reply), err
}
