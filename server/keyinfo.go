package server

import (
	"errors"
	"strconv"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/routing/topology"
)

// keyInfoCommand is KEYINFO key. For each replica it shows the fields of the key and how far they are behind those of the others,
// and it shows the hints that other nodes keep for the key. It is for people who look for a fault, so any node answers it on both
// ports, and lists members that do not answer.
func keyInfoCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	key := object.KeyRef{DB: s.db, Name: args[1]}
	slot := s.srv.opt.Layout.Slot(key)
	reports := s.srv.node.KeyInfo(key, slot)
	newest := latestOf(reports)
	var homes, hints, silent []resp.Value
	for i := range reports {
		r := &reports[i]
		if r.Home {
			homes = append(homes, replicaReply(s.exec.Topology, r, &newest, readClock(s.srv.node)))
		}
		if r.Err != nil {
			silent = append(silent, resp.BulkString(topology.ClientNodeID(r.Node)))
		}
		for j := range r.Hints {
			hints = append(hints, hintReply(s.exec.Topology, r.Node, &r.Hints[j]))
		}
	}
	return resp.Map(
		resp.BulkString("slot"), resp.Int(int64(slot)),
		resp.BulkString("epoch"), resp.Int(int64(s.exec.Topology.Epoch)),
		resp.BulkString("home_replicas"), resp.Array(homes...),
		resp.BulkString("hints"), resp.Array(hints...),
		resp.BulkString("not_answering"), resp.Array(silent...),
	)
}

// readClock returns a node's time, with its era.
func readClock(n Node) object.HLC { return n.Latest().EraID().At(n.NowMillis()) }

// replicaReply describes one replica.
func replicaReply(t *topology.Topology, r *cluster.KeyReport, newest *fieldStamps, now object.HLC) resp.Value {
	var f resp.Fields
	f.Text("node", topology.ClientNodeID(r.Node))
	f.Text("address", t.Address(r.Node))
	switch {
	case r.Err == nil:
		f.Text("state", "alive")
		r.Key.Look(now)
		addState(&f, r)
		f.Add("lag", newest.lag(r))
		addWriters(&f, t, r)
	case errors.Is(r.Err, cluster.ErrDead):
		f.Text("state", "dead")
	default:
		f.Text("state", "unreachable")
		f.Text("error", r.Err.Error())
	}
	return resp.Map(f...)
}

// hintReply describes what one node keeps for another.
func hintReply(t *topology.Topology, on object.NodeID, h *cluster.KeyHint) resp.Value {
	var f resp.Fields
	f.Text("for", topology.ClientNodeID(h.For))
	f.Text("for_address", t.Address(h.For))
	f.Text("on", topology.ClientNodeID(on))
	f.Text("on_address", t.Address(on))
	f.Int("rows", int64(h.Rows))
	f.Int("bytes", int64(h.Bytes))
	addStamp(&f, "latest", h.Latest)
	return resp.Map(f...)
}

// fieldStamps holds the stamp of each field of a key, by keyField.
type fieldStamps [keyFields]object.Stamp

// keyField is a field of a key in which a replica can be behind.
type keyField int

const (
	fieldDatabase keyField = iota
	fieldCleared
	fieldValue
	fieldExpiry
	fieldTotals
	fieldSiblings
	fieldElements
	keyFields
)

func (f keyField) String() string {
	return [keyFields]string{"database_cleared", "cleared", "value", "expiry", "totals", "siblings", "elements"}[f]
}

func stampsOf(r *cluster.KeyReport) (f fieldStamps) {
	row := &r.Key.Row
	f[fieldDatabase], f[fieldCleared], f[fieldValue], f[fieldExpiry] = r.Key.Database, row.Tombstone, row.Value.Stamp, row.Expiry.Stamp
	for i := range row.Totals {
		f[fieldTotals] = object.MaxOf(f[fieldTotals], row.Totals[i].Stamp)
	}
	if row.Siblings != nil {
		for i := range row.Siblings.Values {
			f[fieldSiblings] = object.MaxOf(f[fieldSiblings], row.Siblings.Values[i].Stamp)
		}
	}
	f[fieldElements] = r.Element
	return f
}

// latestOf returns, for each field, the greatest stamp on any replica.
func latestOf(reports []cluster.KeyReport) (newest fieldStamps) {
	for i := range reports {
		if r := &reports[i]; r.Home && r.Err == nil {
			for field, stamp := range stampsOf(r) {
				newest[field] = object.MaxOf(newest[field], stamp)
			}
		}
	}
	return newest
}

// lag returns the fields in which a replica is behind the newest stamp, with the difference in ms, or -1 if the replica has no
// value of the field. A field that the replica has cleared since is not behind: its value would not show.
func (newest *fieldStamps) lag(r *cluster.KeyReport) resp.Value {
	var behind resp.Fields
	own := stampsOf(r)
	clear := object.MaxOf(own[fieldDatabase], own[fieldCleared])
	for field := range keyFields {
		have, want := own[field], newest[field]
		covered := field >= fieldValue && field != fieldExpiry && !clear.Before(want)
		switch {
		case !have.Before(want) || covered:
		case have.IsZero():
			behind.Int(field.String(), -1)
		default:
			behind.Int(field.String(), max(want.HLC.UnixMilli()-have.HLC.UnixMilli(), 0))
		}
	}
	return resp.Map(behind...)
}

// addStamp adds a stamp unless it is zero.
func addStamp(f *resp.Fields, name string, s object.Stamp) {
	if !s.IsZero() {
		f.Text(name, s.String())
	}
}

// addState adds the fields of a key's row, dead ones included. Fields that were never written are left out.
func addState(f *resp.Fields, report *cluster.KeyReport) {
	k := &report.Key
	r := &k.Row
	f.Text("type", k.Type().String())
	f.Int("bytes", int64(report.Bytes))
	addStamp(f, "database_cleared", k.Database)
	addStamp(f, "cleared", r.Tombstone)
	switch r.Value.Kind {
	case object.ValueBytes:
		f.Text("value", "string of "+strconv.Itoa(report.Text)+" bytes")
	case object.ValueBase:
		f.Text("value", "integer "+strconv.FormatInt(r.Value.Int, 10))
	}
	addStamp(f, "value_stamp", r.Value.Stamp)
	addStamp(f, "value_replaced", r.Value.Replaced)
	if !r.Expiry.Stamp.IsZero() {
		f.Int("expire_at", r.Expiry.At)
		addStamp(f, "expire_stamp", r.Expiry.Stamp)
	}
	var totals, seen []resp.Value
	for _, c := range r.Totals {
		totals = append(totals, counterEntry(c.Name, c.N, c.Sum))
	}
	for _, c := range r.Seen {
		seen = append(seen, counterEntry(c.Name, c.N, c.Sum))
	}
	if len(totals) > 0 {
		f.Add("totals", resp.Array(totals...))
	}
	if len(seen) > 0 {
		f.Add("seen", resp.Array(seen...))
	}
	siblings := 0
	if r.Siblings != nil {
		siblings = len(r.Siblings.Values)
	}
	f.Int("siblings", int64(siblings))
	f.Int("elements", int64(report.Elements))
}

// addWriters adds who wrote the value and each sibling, and the vector clock of the siblings.
func addWriters(f *resp.Fields, t *topology.Topology, r *cluster.KeyReport) {
	row := &r.Key.Row
	if !row.Value.Stamp.IsZero() {
		addWriter(f, t, "value_writer", row.Value.Stamp.Node)
	}
	if row.Siblings == nil {
		return
	}
	var siblings, clock []resp.Value
	for _, s := range r.Siblings() {
		var e resp.Fields
		addWriter(&e, t, "writer", s.Stamp.Node)
		e.Text("dot", s.Dot.Actor.String()+":"+strconv.FormatUint(s.Dot.Seq, 10))
		addStamp(&e, "stamp", s.Stamp)
		e.Int("bytes", int64(s.Bytes))
		siblings = append(siblings, resp.Map(e...))
	}
	for _, dot := range row.Siblings.Context {
		var e resp.Fields
		addWriter(&e, t, "writer", dot.Actor.Node)
		addStamp(&e, "actor", dot.Actor)
		e.Int("writes", int64(dot.Seq))
		clock = append(clock, resp.Map(e...))
	}
	f.Add("sibling_values", resp.Array(siblings...))
	f.Add("vector_clock", resp.Array(clock...))
}

// addWriter adds the id and the address of a node. The address is empty if the node has left the ring.
func addWriter(f *resp.Fields, t *topology.Topology, name string, id object.NodeID) {
	f.Text(name, topology.ClientNodeID(id))
	f.Text(name+"_address", t.Address(id))
}

// counterEntry describes one entry of a counter.
func counterEntry(birth object.Stamp, increments uint64, sum int64) resp.Value {
	return resp.Map(resp.BulkString("birth"), resp.BulkString(birth.String()),
		resp.BulkString("increments"), resp.Int(int64(increments)), resp.BulkString("sum"), resp.Int(sum))
}
