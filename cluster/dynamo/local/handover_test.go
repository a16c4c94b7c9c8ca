package local

import (
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// The replicas of a partition, in their order. The tests run at the second.
const firstNode, secondNode, thirdNode object.NodeID = 1, 2, 3

// The stamps of an earlier write, and of the write under test.
const earlierMillis, ownMillis = 5000, 5010

// standIn is the second replica of a partition. It is also the host and the sink of its relay.
type standIn struct {
	Host
	env           Env
	overdue, dead object.NodeID

	relayHost relayHost
}

func newStandIn() *standIn {
	s := new(standIn)
	s.env.Host = s
	s.env.Opts = &Options{ID: secondNode, Outbox: outbox.New(secondNode, 0)}
	s.env.Place = Placement{IDs: []object.NodeID{firstNode, secondNode, thirdNode}, Self: 1, Lead: 3, Other: 3}
	s.relayHost.store = memstore.New()
	return s
}

func (s *standIn) Peer(id object.NodeID) Peer {
	return Peer{Alive: id != s.dead, Overdue: id == s.overdue}
}

// relayHost is a node whose peers have delivered nothing.
type relayHost struct {
	outbox.Host
	store     *memstore.Store
	delivered bool
}

func (h *relayHost) Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
	return h.store.Scan(lo, hi, func(key, row []byte) bool { return fn(key, row, len(row)) })
}

func (*relayHost) Ask(_ object.NodeID, question []byte) ([]byte, error) {
	const idLen, positionLen = 16, 8
	return make([]byte, len(question)/idLen+positionLen), nil
}

func (*relayHost) Apply([]object.Write) error     { return nil }
func (*relayHost) Now() object.HLC                { return object.HLCOf(ownMillis) }
func (*relayHost) Confirm([]outbox.Record) []bool { return nil }

func (h *relayHost) Deliver([]outbox.Record) error {
	h.delivered = true
	return nil
}

func recordOf(owner object.NodeID, ms int64) *wire.Record {
	return &wire.Record{Stamp: object.Stamp{HLC: object.HLCOf(ms), Node: owner}, Owner: owner, Events: []byte("\x03set\x00\x01k")}
}

func (s *standIn) store(t *testing.T, r *wire.Record) {
	ws := []object.Write{outbox.Write(outbox.Feed, r.Owner, outbox.IDOf(r), r.Events)}
	if _, err := s.relayHost.store.Apply(ws); err != nil {
		t.Fatal(err)
	}
	s.env.Opts.Outbox.Stored(ws)
}

// receive stores a plain write of the first replica.
func (s *standIn) receive(t *testing.T, ms int64, permitted bool) {
	r := recordOf(firstNode, ms)
	m := &wire.Write{Reason: wire.ReasonClient, Stamp: r.Stamp, Last: r.Stamp.HLC, Permitted: permitted, Record: r}
	m.HLC = r.Stamp.HLC
	s.env.noteWrite(m)
	s.store(t, r)
}

// recordWaits stores an own record, and reports whether the relay keeps it.
func (s *standIn) recordWaits(t *testing.T, own *wire.Record) bool {
	s.store(t, own)
	limits := outbox.Limits{PageRecords: 10, PageBytes: 1 << 20, PatienceMillis: 100}
	relay := outbox.Relay{Section: &s.env.Opts.Outbox.Feed, Host: &s.relayHost, Sink: &s.relayHost, Limits: limits}
	if _, err := relay.DeliverOwn(); err != nil {
		t.Fatal(err)
	}
	return !s.relayHost.delivered
}

func TestWriteFollowsAFormerPrimary(t *testing.T) {
	entry := func(span *wire.Span) *wire.Entry {
		stamp := recordOf(firstNode, earlierMillis).Stamp
		return &wire.Entry{Stamp: stamp, Last: stamp.HLC, Span: span}
	}
	for name, tc := range map[string]struct {
		before           func(*standIn)
		weak             bool
		contested, waits bool
	}{
		"no other primary": {before: func(*standIn) {}},
		"a recent write":   {before: func(s *standIn) { s.receive(t, earlierMillis, true) }, contested: true, waits: true},
		"an old write":     {before: func(s *standIn) { s.receive(t, ownMillis-object.ContestMillis, true) }, waits: true},
		"after a weak one": {before: func(s *standIn) { s.receive(t, earlierMillis, false) }},
		"a weak write":     {before: func(s *standIn) { s.receive(t, earlierMillis, true) }, weak: true},

		"another leader's entry": {before: func(s *standIn) { s.env.noteEntry(entry(nil)) }, contested: true},
		"a coordinator's entry":  {before: func(s *standIn) { s.env.noteEntry(entry(new(wire.Span))) }},
		"an ended ballot":        {before: func(s *standIn) { s.env.Disowned = object.HLCOf(earlierMillis) }, contested: true},

		"a silent earlier replica": {before: func(s *standIn) { s.overdue = firstNode }, contested: true, waits: true},
		"a silent later replica":   {before: func(s *standIn) { s.overdue = thirdNode }, waits: true},
		"a dead replica":           {before: func(s *standIn) { s.overdue, s.dead = firstNode, firstNode }},
	} {
		s := newStandIn()
		tc.before(s)
		r := request.CallOf(&request.Request{Write: true, WriteLevel: quorum.Choice{Level: quorum.Quorum, Sloppy: tc.weak}})
		r.NeedMemory()
		r.Exec.Record = recordOf(secondNode, ownMillis)
		if got := s.env.Contested(r, object.HLCOf(ownMillis)); got != tc.contested {
			t.Errorf("%s: contested is %t", name, got)
		}
		s.env.OrderRecord(r)
		if got := s.recordWaits(t, r.Exec.Record); got != tc.waits {
			t.Errorf("%s: the record waits: %t", name, got)
		}
	}
}

func TestRecordOfACoordinatorFollowsAFormerPrimary(t *testing.T) {
	s, own := newStandIn(), recordOf(secondNode, ownMillis)
	s.receive(t, earlierMillis, true)
	s.env.noteEntry(&wire.Entry{Stamp: own.Stamp, Span: new(wire.Span), Record: own})
	if !s.recordWaits(t, own) {
		t.Error("the record is delivered")
	}
}
