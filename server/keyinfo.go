package server

import (
	"errors"
	"strconv"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/topology"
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
			homes = append(homes, replicaReply(s.ring, r, &newest, s.srv.node.NowMillis()))
		}
		if r.Err != nil {
			silent = append(silent, resp.BulkString(topology.ClientNodeID(r.Node)))
		}
		for j := range r.Hints {
			hints = append(hints, hintReply(s.ring, r.Node, &r.Hints[j]))
		}
	}
	return resp.Map(
		resp.BulkString("slot"), resp.Int(int64(slot)),
		resp.BulkString("epoch"), resp.Int(int64(s.ring.Epoch)),
		resp.BulkString("home_replicas"), resp.Array(homes...),
		resp.BulkString("hints"), resp.Array(hints...),
		resp.BulkString("not_answering"), resp.Array(silent...),
	)
}

// replicaReply describes one replica.
func replicaReply(t *topology.Topology, r *cluster.KeyReport, newest *fieldStamps, nowMillis int64) resp.Value {
	var f fields
	f.text("node", topology.ClientNodeID(r.Node))
	f.text("address", t.Address(r.Node))
	switch {
	case r.Err == nil:
		f.text("state", "alive")
		r.Key.Look(object.LastOf(nowMillis))
		f.state(r)
		f.add("lag", newest.lag(r))
	case errors.Is(r.Err, cluster.ErrDead):
		f.text("state", "dead")
	default:
		f.text("state", "unreachable")
		f.text("error", r.Err.Error())
	}
	return resp.Map(f...)
}

// hintReply describes what one node keeps for another.
func hintReply(t *topology.Topology, on object.NodeID, h *cluster.KeyHint) resp.Value {
	var f fields
	f.text("for", topology.ClientNodeID(h.For))
	f.text("for_address", t.Address(h.For))
	f.text("on", topology.ClientNodeID(on))
	f.text("on_address", t.Address(on))
	f.int("rows", int64(h.Rows))
	f.int("bytes", int64(h.Bytes))
	f.stamp("latest", h.Latest)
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
	var behind fields
	own := stampsOf(r)
	clear := object.MaxOf(own[fieldDatabase], own[fieldCleared])
	for field := range keyFields {
		have, want := own[field], newest[field]
		covered := field >= fieldValue && field != fieldExpiry && !clear.Before(want)
		switch {
		case !have.Before(want) || covered:
		case have.IsZero():
			behind.int(field.String(), -1)
		default:
			behind.int(field.String(), want.HLC.Millis()-have.HLC.Millis())
		}
	}
	return resp.Map(behind...)
}

// fields is a list of names and values in turn.
type fields []resp.Value

func (f *fields) add(name string, v resp.Value) { *f = append(*f, resp.BulkString(name), v) }

func (f *fields) text(name, text string) { f.add(name, resp.BulkString(text)) }

func (f *fields) int(name string, n int64) { f.add(name, resp.Int(n)) }

func (f *fields) stamp(name string, s object.Stamp) {
	if !s.IsZero() {
		f.text(name, s.String())
	}
}

// state adds the fields of a key's row, dead ones included. Fields that were never written are left out.
func (f *fields) state(report *cluster.KeyReport) {
	k := &report.Key
	r := &k.Row
	f.text("type", k.Type().String())
	f.int("bytes", int64(report.Bytes))
	f.stamp("database_cleared", k.Database)
	f.stamp("cleared", r.Tombstone)
	switch r.Value.Kind {
	case object.ValueBytes:
		f.text("value", "string of "+strconv.Itoa(report.Text)+" bytes")
	case object.ValueBase:
		f.text("value", "integer "+strconv.FormatInt(r.Value.Int, 10))
	}
	f.stamp("value_stamp", r.Value.Stamp)
	f.stamp("value_replaced", r.Value.Replaced)
	if !r.Expiry.Stamp.IsZero() {
		f.int("expire_at", r.Expiry.At)
		f.stamp("expire_stamp", r.Expiry.Stamp)
	}
	if len(r.Totals) > 0 {
		f.add("totals", counterEntries(len(r.Totals), func(i int) (object.Stamp, uint64, int64) {
			return r.Totals[i].Name, r.Totals[i].N, r.Totals[i].Sum
		}))
	}
	if len(r.Seen) > 0 {
		f.add("seen", counterEntries(len(r.Seen), func(i int) (object.Stamp, uint64, int64) {
			return r.Seen[i].Name, r.Seen[i].N, r.Seen[i].Sum
		}))
	}
	siblings := 0
	if r.Siblings != nil {
		siblings = len(r.Siblings.Values)
	}
	f.int("siblings", int64(siblings))
	f.int("elements", int64(report.Elements))
}

// counterEntries describes the entries of a counter.
func counterEntries(n int, at func(i int) (name object.Stamp, increments uint64, sum int64)) resp.Value {
	var all []resp.Value
	for i := range n {
		name, increments, sum := at(i)
		all = append(all, resp.Map(resp.BulkString("birth"), resp.BulkString(name.String()),
			resp.BulkString("increments"), resp.Int(int64(increments)), resp.BulkString("sum"), resp.Int(sum)))
	}
	return resp.Array(all...)
}
