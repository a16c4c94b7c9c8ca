package server

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/executor"
)

// passingNode runs every operation as if another node had forwarded it: operation and reply are encoded and decoded.
type passingNode struct {
	Node
	t     testing.TB
	parse func(object.Slot, []byte) (cluster.ForwardedOp, error)
}

func (n *passingNode) Start(c *cluster.Call) {
	if c.Multi != nil { // such a call is never forwarded
		n.Node.Start(c)
		return
	}
	here := c.Op.(cluster.ForwardedOp)
	there, err := n.parse(c.Slot, here.AppendBody(nil))
	if err != nil {
		n.t.Errorf("parse: %v", err)
		c.Err = err
		return
	}
	c.Op = there
	n.Node.Start(c)
	c.Op = here
	if c.Err == nil {
		here.TakeReply(there.AppendReply(nil))
	}
	if !slices.Equal(here.AppendBody(nil), there.AppendBody(nil)) {
		n.t.Error("the body is another on the way back")
	}
}

func newPassingRig(t testing.TB) *rig {
	return newRig(t, func(o *Options) {
		o.Node = &passingNode{Node: o.Node, t: t, parse: ForwardedParser(ForwardedOptions{MaxString: 1 << 20})}
	})
}

// A session must work the same when all its operations are forwarded.
func TestOperationsPass(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newPassingRig(t)
		c := r.dialForward()
		for _, s := range []struct{ reply, words string }{
			{"OK", "SET k v EX 100"}, {`"v"`, "GET k"}, {":100", "TTL k"}, {"nil", "GET nosuch"}, {"OK", "MSET a 1 b 2 c 3"},
			{`["1" "2" nil "3"]`, "MGET a b nosuch c"}, {":3", "DEL a b c"}, {`"embstr"`, "OBJECT ENCODING k"}, {":1", "INCR n"},
			{"-ERR value is not an integer or out of range", "INCR k"}, {"OK", "SELECT 3"}, {"nil", "GET k"}, {"OK", "SELECT 0"},
			{"OK", "WATCH k"}, {"OK", "MULTI"}, {"QUEUED", "SET k w"}, {"QUEUED", "OBJECT ENCODING k"}, {`[OK "embstr"]`, "EXEC"},
			{"OK", "WATCH k"}, {"OK", "SET k x"}, {"OK", "MULTI"}, {"QUEUED", "SET k y"}, {"nilarray", "EXEC"}, {`"x"`, "GET k"},
			{"OK", "MULTI"}, {"QUEUED", "MSET a 1 b 2"}, {"QUEUED", "SELECT 2"}, {"QUEUED", "GET a"}, {"QUEUED", "SELECT 0"}, {"QUEUED", "MGET a b"},
			{`[OK OK nil OK ["1" "2"]]`, "EXEC"}, {`"1"`, "AT ONE GETDEL a"},
		} {
			c.want(s.reply, strings.Fields(s.words)...)
		}
	})
}

func TestParsePassed(t *testing.T) {
	c := command.Invocation{Name: "get", Args: [][]byte{[]byte("GET"), []byte("k")}}
	body := c.AppendBody(nil)
	if _, err := ForwardedParser(ForwardedOptions{})(command.Slot([]byte("k")), body); err != nil {
		t.Error(err)
	}
	if op, err := ForwardedParser(ForwardedOptions{})(0, body); err == nil || op != nil {
		t.Errorf("a key of another slot: %v %v", op, err)
	}
	s := new(executor.Step)
	s.TakeReply([]byte{99})
	if s.Reply.Str != string(executor.ErrBadReply) {
		t.Errorf("a reply that is none: %+v", s.Reply)
	}
}
