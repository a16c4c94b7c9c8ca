package replog

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

var (
	schedules = flag.Uint64("schedules", 1000, "how many random schedules to run")
	trace     = flag.Bool("trace", false, "log every message, for a run of one seed")
)

// TestRandomSchedules lets faults happen in a random order while the model checks each step. Then the log must recover.
// -run TestRandomSchedules/seed=7$ -trace repeats a schedule.
func TestRandomSchedules(t *testing.T) {
	for seed := range *schedules {
		passed := t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			s := newSchedule(t, seed)
			for range 1500 {
				s.step()
			}
			s.mustRecover()
		})
		if !passed {
			break
		}
	}
}

// schedule draws the steps of a world. The seed also decides how often each kind of fault happens, and whether it does at all.
type schedule struct {
	*world
	actions []action
	weights int

	cut     [6][6]bool // by the ids of the sender and the receiver
	echoes  []packet   // that may arrive again
	damaged []*replica // that have not replaced their logs for good yet
}

type action struct {
	weight int
	do     func(*replica)
}

func newSchedule(t *testing.T, seed uint64) *schedule {
	limits := Limits{KeepBytes: 100 << (seed / 5 % 5), KeepFor: 50 * ms << (seed / 25 % 6), FrameBytes: 1 << (seed / 150 % 4 * 4)}
	s := &schedule{world: newWorld(t, []int{3, 2, 3, 4, 5}[seed%5], limits, seed)}
	s.traced = *trace
	s.loses = func(p packet) bool { return s.cut[p.from.id][p.to.id] }
	s.actions = []action{
		{300, s.carry}, {150, running((*replica).run)}, {100, running(func(r *replica) { r.work() })}, {100, running(func(r *replica) { r.flush() })},
		{100, running(s.follow)}, {60, s.append}, {20, running(s.confirm)}, {40, s.tick}, {5, s.calm}, {5, running(s.repair)}, {15, s.restore},
	}
	for _, fault := range []action{
		{30, s.lose}, {20, s.repeat}, {100, s.overtake}, {4, s.cutLink}, {3, s.isolate}, {5, s.misjudge}, {5, running(s.campaign)},
		{3, running(s.crash)}, {3, running(s.powerCut)}, {2, running(s.damage)}, {1, running(rewrite)},
		{2, func(r *replica) { r.frozen = true }}, {3, func(r *replica) { r.stalled = true }},
		{2, func(r *replica) { r.refuses = true }}, {3, func(r *replica) { r.stuck = true }},
	} {
		fault.weight *= []int{0, 0, 1, 1, 3}[s.rand.IntN(5)]
		s.actions = append(s.actions, fault)
	}
	for _, a := range s.actions {
		s.weights += a.weight
	}
	return s
}

func running(do func(*replica)) func(*replica) {
	return func(r *replica) {
		if r.runs() {
			do(r)
		}
	}
}

func (s *schedule) step() {
	draw := s.rand.IntN(s.weights)
	for _, a := range s.actions {
		if draw -= a.weight; draw < 0 {
			a.do(s.anyReplica())
			return
		}
	}
}

func (s *schedule) anyReplica() *replica { return s.replicas[s.rand.IntN(len(s.replicas))] }

func (s *schedule) oneIn(n int) bool { return s.rand.IntN(n) == 0 }

// withPacket takes a packet off the network: the oldest, or any.
func (s *schedule) withPacket(oldest bool, do func(packet)) {
	if len(s.flying) == 0 {
		return
	}
	at := 0
	if !oldest {
		at = s.rand.IntN(len(s.flying))
	}
	p := s.flying[at]
	s.flying = slices.Delete(s.flying, at, at+1)
	do(p)
}

func (s *schedule) carry(*replica)    { s.withPacket(true, s.deliver) }
func (s *schedule) overtake(*replica) { s.withPacket(false, s.deliver) }
func (s *schedule) lose(*replica)     { s.withPacket(false, func(packet) {}) }

// repeat delivers a packet now, and perhaps again at any later time.
func (s *schedule) repeat(*replica) {
	s.withPacket(false, func(p packet) {
		s.deliver(p)
		s.echoes = append(s.echoes, p)
	})
	if len(s.echoes) > 0 && s.oneIn(2) {
		s.deliver(s.echoes[s.rand.IntN(len(s.echoes))])
	}
}

func (s *schedule) tick(*replica) { s.now += timing.Time(s.rand.Int64N(int64(30 * ms))) }

// calm lets some time pass in which messages and disks take no time. The lasting faults go on.
func (s *schedule) calm(*replica) { s.pass(timing.Time(s.rand.Int64N(int64(400 * ms)))) }

// follow lets a partition take its news, or merge an entry. An entry that was stuck lets later entries pass.
func (s *schedule) follow(r *replica) {
	number := s.rand.IntN(partitions)
	switch p := &r.partitions[number]; {
	case len(p.pending) > 0 && !r.stuck:
		r.merge(number, s.rand.IntN(len(p.pending)))
	case p.visited:
		r.visit(number)
	}
}

func (s *schedule) append(*replica) {
	number := s.rand.IntN(partitions)
	for _, r := range s.replicas {
		if !r.runs() || r.partitions[number].view.Ballot == (wire.Ballot{}) {
			continue
		}
		_, err := r.append(number, wire.LogEntry{Sync: s.oneIn(6), Eager: s.oneIn(5), Data: make([]byte, s.rand.IntN(3)*100)})
		if !errors.Is(err, ErrDeposed) && !errors.Is(err, ErrFull) {
			s.must(err)
		}
	}
}

func (s *schedule) confirm(r *replica) { r.beginRead(s.rand.IntN(partitions)) }
func (s *schedule) repair(r *replica)  { r.repair(s.rand.IntN(partitions)) }
func (*schedule) campaign(r *replica)  { r.partitions[0].port.Campaign() }

func (s *schedule) cutLink(r *replica) { s.cut[r.id][s.anyReplica().id] = true }

func (s *schedule) isolate(r *replica) { s.setLinks(r, true) }

func (s *schedule) setLinks(r *replica, cut bool) {
	for _, other := range s.replicas {
		s.cut[r.id][other.id], s.cut[other.id][r.id] = cut, cut
	}
}

func (s *schedule) misjudge(r *replica) {
	if other := s.anyReplica(); other != r {
		r.verdicts[other.id] = local.Peer{Alive: s.oneIn(2), Overdue: s.oneIn(2), CutOff: s.oneIn(4)}
	}
}

// restore ends the faults of one replica.
func (s *schedule) restore(r *replica) {
	s.setLinks(r, false)
	r.restore()
}

func (s *schedule) crash(r *replica) { s.stopAfter(r, r.kept()) }

func (s *schedule) powerCut(r *replica) {
	s.model.powerCuts = true
	s.stopAfter(r, r.synced)
	if other := s.anyReplica(); other.Log != nil && s.oneIn(2) {
		s.powerCut(other)
	}
}

// stopAfter stops a replica, which keeps at least so many events.
func (s *schedule) stopAfter(r *replica, least int) {
	r.stop(least + s.rand.IntN(len(r.history)-least+1)*s.rand.IntN(2))
	if s.oneIn(2) {
		r.start()
	}
}

// damage spoils the stored log of a replica. Fewer replicas than a majority are without their logs at a time.
func (s *schedule) damage(r *replica) {
	s.damaged = slices.DeleteFunc(s.damaged, func(d *replica) bool { return d.Log != nil && d.leads() })
	if len(s.damaged)+1 >= r.majority {
		return
	}
	r.crash()
	if r.damage() {
		s.damaged = append(s.damaged, r)
	}
	r.start()
}

// rewrite replaces the stored rows of a running replica.
func rewrite(r *replica) {
	span := r.span()
	r.overwrite(append([]object.Write{{Key: span.Lo, End: span.Hi}}, r.Rewrite()...)...)
	r.due = true
}
