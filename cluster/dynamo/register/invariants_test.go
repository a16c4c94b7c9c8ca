package register

import (
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/test/invariantstest"
)

func TestWrongAcceptorBreaksInvariants(t *testing.T) {
	higher := wire.Ballot{Counter: 9}
	for text, step := range map[string]func(*Acceptor){
		"promise has fallen":    func(a *Acceptor) { a.assertSince(higher, a.version) },
		"version has gone back": func(a *Acceptor) { a.assertSince(a.promised, wire.RegisterVersion{Ballot: higher}) },
		"above the promise":     func(a *Acceptor) { a.promised.Counter--; a.assertSince(a.promised, wire.RegisterVersion{}) },
		"until it is applied":   func(a *Acceptor) { a.states[0].applied = true; a.Prepare(higher) },
		"dropped entry locks":   func(a *Acceptor) { a.open.add(entryOf(7, "x")); a.Accept(accept(2, 2, 0)) },
	} {
		invariantstest.Breaks(t, text, func(*testing.T) {
			a := NewAcceptor(16)
			a.Accept(accept(2, 1, 0, entryOf(1, "k")))
			step(a)
		})
	}
}

func TestWrongProposerBreaksInvariants(t *testing.T) {
	for text, step := range map[string]func(*Proposer, *Proposal){
		"without a majority":  func(p *Proposer, _ *Proposal) { p.Begin(); p.ended++; p.Begin() },
		"no majority has it":  func(p *Proposer, e *Proposal) { e.State = Applied; p.Accepted(0) },
		"spread before":       func(p *Proposer, e *Proposal) { e.Spread = true; p.Begin() },
		"dropped before":      func(p *Proposer, e *Proposal) { p.Drop(e.Stamp) },
		"before the adoption": func(p *Proposer, _ *Proposal) { p.ended = 1; p.Add(entryOf(2, "k"), 0, 1<<20) },
		"before the promises": func(p *Proposer, _ *Proposal) { p.ended = 0; p.Begin() },
	} {
		invariantstest.Breaks(t, text, func(t *testing.T) {
			p, err := NewProposer(wire.Ballot{Counter: 1}, []quorum.Node{{Of: quorum.Before}})
			if err != nil {
				t.Fatal(err)
			}
			p.Promised(0, new(wire.Promise))
			p.Begin()
			p.Accepted(0)
			p.Add(entryOf(1, "k"), 0, 1<<20)
			step(p, p.Proposals()[0])
		})
	}
}

// No leader sends an entry twice, or a version above its promise. A faulty peer that does must not break the acceptor.
func TestMalformedVersions(t *testing.T) {
	a, e := NewAcceptor(16), entryOf(1, "k")
	a.Accept(accept(1, 1, 0, e))
	a.Accept(accept(1, 2, 0, e, e))
	a.Accept(accept(1, 3, 0))
	if !a.AllApplied() {
		t.Errorf("the entries %v are still open", a.OpenStamps())
	}
	version := wire.RegisterVersion{Ballot: wire.Ballot{Counter: 5}, Number: 1}
	a.Copy(&wire.Promise{Version: version, Entries: []*wire.Entry{e, e}})
	if len(a.Entries()) != 1 || a.Promised() != version.Ballot {
		t.Errorf("the acceptor has copied %+v", a.Promise())
	}
}
