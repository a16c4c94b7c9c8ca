package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/costtable"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

func TestCostTableHasEveryCommand(t *testing.T) {
	missing := command.New(command.DefaultLimits())
	for _, key := range readCostKeys(t) {
		for _, line := range key.Lines {
			for _, step := range line.Steps {
				delete(missing, costtable.CommandName(step.Command))
			}
		}
	}
	for name := range missing {
		t.Errorf("%s has no line in testdata/cost/commands.yaml", name)
	}
}

func readCostKeys(t *testing.T) []*costtable.Key {
	return costtable.Read(t, "testdata/cost/commands.yaml")
}

func isCostReply(s *costtable.Step, reply resp.Value) bool {
	switch {
	case reply.IsError():
		return false
	case s.Reply == "all":
		return max(len(reply.Elems), len(reply.Str), int(reply.Int)) >= costtable.NamedElements
	case strings.HasSuffix(s.Reply, " items"):
		return s.Reply == fmt.Sprint(len(reply.Elems), " items")
	}
	return s.Pattern.MatchString(show(reply))
}

// fillCostKey gives a key its history.
func fillCostKey(c *client, k *costtable.Key, history string, n int) {
	for _, commands := range k.Fill(c.t, history, n) {
		for i, reply := range inMulti(c, commands...) {
			if reply.IsError() {
				c.t.Fatalf("%s: %s", commands[i][0], reply.Str)
			}
		}
	}
}
