package admin

import (
	"context"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/admin/adminapi"
)

// maxStandIns limits the other members that one query tries. The next query tries further members.
const maxStandIns = 3

// ringSource queries the ring of one cluster again and again. It turns to the other members when its node stops, because silence does not
// say whether that node has left or crashed.
type ringSource struct {
	node adminapi.Client
	last *adminapi.Ring // the last answer with members; nil: none yet
	left string         // the id of a node that has answered that it is no member any more
	turn int            // of the next member to try
}

// read returns the ring and its JSON. If no member answers, it returns the error of the node that answered last.
func (s *ringSource) read(ctx context.Context) (*adminapi.Ring, []byte, error) {
	left := s.left
	p, body, err := s.ask(ctx, s.node)
	if err == nil || s.last == nil || s.left != left { // a departure may be all that the caller waits for
		return p, body, err
	}
	others := slices.DeleteFunc(slices.Clone(s.last.Members), func(m adminapi.Member) bool { return m.ID == s.last.Self || m.Admin == "" || !m.Alive })
	own, _ := s.node.URL() // it has worked before
	for range min(len(others), maxStandIns) {
		other := s.node.Remembering()
		other.Addr = own.Scheme + "://" + others[s.turn%len(others)].Admin
		s.turn++
		if p, body, err := s.ask(ctx, other); err == nil {
			return p, body, nil
		}
	}
	return nil, nil, err
}

func (s *ringSource) ask(ctx context.Context, node adminapi.Client) (*adminapi.Ring, []byte, error) {
	p, body, err := decode[adminapi.Ring](node.Get(ctx, "/admin/ring"))
	switch {
	case err != nil:
		return nil, nil, err
	case s.last != nil && p.Self != s.last.Self && !hasMember(s.last, p.Self): // addresses are reused
		return nil, nil, fmt.Errorf("the node at %s is no member of the cluster", node.Addr)
	case p.State == adminapi.StateRemoved:
		s.left = p.Self
		return nil, nil, fmt.Errorf("the node at %s has left the cluster", node.Addr)
	case len(p.Members) > 0:
		s.node, s.last = node, p
	}
	return p, body, nil
}
