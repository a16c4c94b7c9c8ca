package txn

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/invariantstest"
)

func TestWrongLocksBreakInvariants(t *testing.T) {
	for text, spoil := range map[string]func(*holds, *register.Proposer){
		"outlived its ballot": func(hs *holds, _ *register.Proposer) { hs.assertLocks(nil) },
		"disagree":            func(hs *holds, _ *register.Proposer) { hs.all[0].ticket.Granted = false },
		"out of order":        func(hs *holds, _ *register.Proposer) { slices.Reverse(hs.all) },
		"does not own":        func(hs *holds, _ *register.Proposer) { hs.owners = map[locks.KeyID]*hold{0: hs.all[1]} },
		"has ended":           func(hs *holds, _ *register.Proposer) { hs.all[0].entry = &register.Proposal{} },
		"lost its locks":      func(_ *holds, p *register.Proposer) { p.Add(new(wire.Entry), 99, 1<<20) },
	} {
		invariantstest.Breaks(t, text, func(t *testing.T) {
			p, err := register.NewProposer(wire.Ballot{Counter: 1}, []quorum.Node{{Of: quorum.Before}})
			if err != nil {
				t.Fatal(err)
			}
			p.Promised(0, new(wire.Promise))
			p.Begin()
			p.Accepted(0)
			hs := holds{Env: new(local.Env), queue: new(locks.Queue)}
			for key := range locks.KeyID(2) {
				id := object.Stamp{HLC: object.HLC(key + 1)}
				hs.give(hs.add(id, 0, id), []locks.KeyID{key})
			}
			spoil(&hs, p)
			hs.assertLocks(p)
		})
	}
}
