package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/eval"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// fastRead is a read that has sent its digest to just enough replicas. Its request has the loaded row.
type fastRead struct {
	fastEntry
	req              *request.Call
	asked, same      inflight.NodeSet // of the peers
	askedAt, hedgeAt timing.Time
	readsMore        bool // its evaluation has asked for more rows

	sent wire.Read
	key  [1]wire.KeyRead
}

func beginRead(f *FastPath, p *Partition, now timing.Time, r *request.Call, reads *object.ReadSet) bool {
	en, co := &p.en, &p.dispatch.coord
	if len(reads.Elements) > 0 || !en.Place.Leads() || co.NextReadAsksAll() || !allFit(en) {
		return false
	}
	r.NeedMemory()
	r.LimitMemory(en.Opts.HasRoom)
	k := loadRow(en, &r.Exec, &r.Steps, r.Slot, reads)
	if k == nil || en.Remember() != nil {
		return false
	}
	rd, replicas := f.reads.take(), en.Place.Lead
	rd.req, rd.askedAt = r, now
	rd.fastEntry = fastEntry{op: rd, id: en.Out.NextID(), batch: en.Out.Applied, due: timing.GroupStart(r.Deadline)}
	if patience := co.CountRead(); quorum.Majority(replicas) < replicas {
		rd.hedgeAt = now + patience
		rd.due = min(rd.due, rd.hedgeAt)
	}
	rd.key[0].Ref, rd.key[0].Digest = reads.Keys[0], k.Digest(en.Opts.Secret)
	m := &rd.sent
	m.Header, m.Slot, m.Compare, m.Guard, m.Keys = en.Out.Header(rd.id, timing.Budget(r.Deadline-now)), r.Slot, true, wire.GuardEntries, rd.key[:]
	p.dispatch.begun++
	p.fast.add(&rd.fastEntry)
	for n := 1; n < quorum.Majority(replicas); n++ {
		i := (en.Place.Self + n) % replicas
		rd.asked |= 1 << i
		f.Driver.Send(local.Envelope{To: en.Place.IDs[i], Message: m}) // a lost message makes the read hedge
	}
	return true
}

// receive counts a replica that has the same row.
func (rd *fastRead) receive(f *FastPath, p *Partition, now timing.Time, from object.NodeID) bool {
	i := slices.Index(p.en.Place.IDs, from)
	if i < 0 || !(rd.asked &^ rd.same).Has(i) {
		return false
	}
	complete := rd.same|1<<i == rd.asked && rd.durable(p)
	failed := complete && !rd.evaluate(&p.en)
	if failed {
		return false
	}
	rd.same |= 1 << i
	p.en.Host.ReadTook(now - rd.askedAt)
	if complete {
		rd.end(f, p)
	}
	return true
}

func (rd *fastRead) end(f *FastPath, p *Partition) {
	p.fast.remove(&rd.fastEntry)
	f.finish(rd.req, nil)
	if f.copies(len(rd.key[0].Ref.Name)) {
		*rd = fastRead{}
		f.reads.keep(rd)
	}
}

func (rd *fastRead) evaluate(en *local.Env) bool {
	r := rd.req
	if r.Exec.View.Keys[0].ExpiredBetween(rd.sent.HLC, en.Host.Now()) { // it needs a write-back
		return false
	}
	reads := r.Reads()
	_, err := eval.Run(r, en, &reads)
	rd.readsMore = errors.Is(err, request.ErrReadMore)
	return err == nil
}

func (rd *fastRead) promote(p *Partition) {
	dp := &p.dispatch
	op := dp.ops.CreateAs(rd.id, rd.sent.Slot, 0)
	op.Req = rd.req
	if rd.readsMore {
		dp.ops.ListToBegin(op)
		return
	}
	op.Role, op.Phase, op.Reads = plain{dp}, inflight.Gathering, rd.req.Reads()
	g := &op.Gather
	g.Read, g.Asked, g.AskedFirst, g.Answered = &rd.sent, rd.asked, rd.asked, rd.same|1<<op.Self
	g.AskedAt, g.HedgeAt = rd.askedAt, rd.hedgeAt
	for range op.Nodes {
		g.Digests = append(g.Digests, rd.key[0].Digest)
	}
	startTally(op, rd.same)
	rd.countOwn(p, op)
	dp.ops.List(op)
}
