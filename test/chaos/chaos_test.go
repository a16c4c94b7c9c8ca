//go:build blackbox

package chaos

import (
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/stress"
)

// The groups of startKeys.
const (
	moving  = "moving"  // through the forwarding ports, to another node when one fails
	routed  = "routed"  // through the cluster ports, following MOVED
	staying = "staying" // with one node, to see what it says when it is cut off
	loose   = "loose"   // with one node, at ANY and ONE
)

// startKeys runs the workloads Keys and Scribbles.
func startKeys(s *scene, pace, loosePace time.Duration) {
	impatient, patient, arrival := time.Second, answerWithin, arriveWithin
	roamers := []stress.Route{stress.Wander, stress.Wander, stress.Follow}
	if s.brief {
		impatient, patient, arrival = txnPatience, txnPatience, s.load.Patience // a reply tells the ledger more
	} else {
		roamers = slices.Repeat(roamers, 3)
	}
	keys, scribble := stress.NewKeys(s.load), stress.Scribbles(s.load, arrival)
	for i, route := range roamers {
		group := map[stress.Route]string{stress.Wander: moving, stress.Follow: routed}[route]
		s.load.Go(stress.Spec{Group: group, Route: route, Home: i, Pace: pace, Patience: impatient}, keys.Writer(6, 2))
	}
	for i := range s.Nodes {
		s.load.Go(stress.Spec{Group: staying, Home: i, Pace: pace, Patience: patient}, keys.Writer(6, 2))
		s.load.Go(stress.Spec{Group: loose, Home: i, Pace: loosePace, Patience: patient}, scribble)
	}
	if s.brief {
		s.coverage = append(s.coverage, func() {
			for _, group := range []string{moving, routed, staying, loose} {
				s.require(stress.Filter{Group: group}, s.ticks())
			}
		})
	}
}

const (
	chaosPace = 5 * time.Millisecond
	// maxGap is how long a client that has all addresses may be without a success during a fault.
	maxGap = 2 * time.Second
)

// TestChaos checks the promises about time as well as the ledger, with an audit after each fault.
func TestChaos(t *testing.T) {
	forSizes(t, func(t *testing.T, size, sizes int) {
		s, names := newScene(t, size), "kill,pause,cut,rolling,slow"
		if !testing.Short() {
			names += ",mute,deaf,full,clock,astray,steps"
			if size >= 5 {
				names += ",halves"
			}
		}
		all, length := faultsOr(names), harness.Duration(t, "CHAOS", 0, 0)/time.Duration(sizes)
		s.load.Deadline, s.load.Patience = s.deadline, 10*time.Second
		startKeys(s, chaosPace, 5*chaosPace)
		defer s.conclude(nil)
		time.Sleep(time.Second)
		s.report("steady")
		for more := true; more; more = length > 0 {
			for _, i := range s.rng.Perm(len(all)) {
				s.suffer(all[i])
				if s.load.Violated("keys") || s.load.Violated("scribbles") || length > 0 && s.load.Elapsed() >= length {
					return
				}
			}
		}
	})
}

// deadline is longer on slow links, where a first try can time out.
func (s *scene) deadline(began time.Time, command []string) time.Duration {
	const operation = 800 * time.Millisecond
	switch {
	case began.UnixNano() >= s.slowUntil.Load():
		return answerWithin
	case command[0] == "INCR":
		return answerWithin + 4*operation // a recovery may take the time of five operations
	}
	return answerWithin + operation // a read or an overwrite is tried twice
}

// suffer runs a fault, waits until it has healed, and checks the clients' tallies and all keys.
func (s *scene) suffer(f fault) {
	if f.name == "cut" {
		f.run = cutAndListen
	}
	s.load.Begin(f.name)
	f.run(s, s.victim())
	// A client waits for two answers at the worst, and for the machine each time. It also rests before each of its three commands.
	if gap, late := s.load.Recent(stress.Filter{Group: moving}).Gap, s.load.Late(); gap > maxGap+2*late+3*chaosPace {
		s.t.Errorf("%s: a client that knows all nodes had no success for %v; the machine was late by up to %v", f.name, gap, late)
	}
	for _, group := range []string{moving, staying, routed} {
		if sum := s.load.Recent(stress.Filter{Group: group}); f.name == "rolling" && sum.Counts[ledger.Timeout] > 0 {
			s.t.Errorf("a planned restart has left %s clients in doubt: %s", group, sum)
		}
	}
	s.whole()
	s.report(f.name)
	s.load.Audit()
}

func (s *scene) report(phase string) {
	for _, group := range []string{moving, routed, staying, loose} {
		sum := s.load.Recent(stress.Filter{Group: group})
		s.t.Logf("%-8s %-8s %s", phase, group, sum)
		if group == moving && sum.OK() == 0 {
			s.t.Errorf("%s: nothing succeeded", phase)
		}
	}
}

// cutAndListen cuts a node off. Once the node has noticed, it must refuse QUORUM, and still take writes at ANY and ONE.
func cutAndListen(s *scene, n *harness.Node) {
	// since returns a function that counts an outcome from now on.
	since := func(group, kind string) func(ledger.Outcome) int {
		f := stress.Filter{Group: group, Kind: kind, Node: n.Number}
		before := s.load.Recent(f)
		return func(o ledger.Outcome) int { return s.load.Recent(f).Counts[o] - before.Counts[o] }
	}
	defer s.net.Cut([]*harness.Node{n}, s.Except(n))()
	time.Sleep(noticed)
	quorum, weak, atAny := since(staying, ""), since(loose, ""), since(loose, "ANY")
	time.Sleep(s.between(time.Second, 5*time.Second))
	if quorum(ledger.Refused) == 0 || quorum(ledger.Timeout) > 1 || quorum(ledger.OK) > 0 { // one command may have been under way
		s.t.Errorf("%s, cut off for %v, does not say UNAVAILABLE: %d ok, %d refused, %d timeout", n, noticed,
			quorum(ledger.OK), quorum(ledger.Refused), quorum(ledger.Timeout))
	}
	if weak(ledger.OK) == 0 || atAny(ledger.Refused) > 0 {
		s.t.Errorf("%s, cut off, took %d writes at ANY and ONE, and refused %d at ANY", n, weak(ledger.OK), atAny(ledger.Refused))
	}
}
