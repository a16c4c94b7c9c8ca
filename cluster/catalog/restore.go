package catalog

import (
	"slices"
)

// takenRecord is the record of kind Origin that lists the records which a restore has taken from a backup. Its value is an index.
const takenRecord = "taken"

// Decode returns the records in the bytes of Options.Save or Snapshot.Stored.
func Decode(stored []byte) (*Snapshot, error) {
	c := New(Options{})
	err := c.Load(stored)
	return c.Snapshot(), err
}

// Stored returns the bytes that Load and Decode read.
func (s *Snapshot) Stored() []byte {
	stored := append(make([]byte, 0, s.size()+8*len(s.records)+16), storedFormat)
	return appendRecords(stored, s.records)
}

// Merge adds the wanted records of a later copy of this catalog. It never adds records of kind Origin.
func (c *Catalog) Merge(later *Snapshot, wanted func(Kind, Stamp) bool) error {
	return c.store(slices.DeleteFunc(slices.Clone(later.records), func(r record) bool { return r.kind == Origin || !wanted(r.kind, r.stamp) }))
}

// Keep adds the records of a running cluster to the catalog of a backup. They replace the backup's records of the same names, whatever the
// stamps. A Clear or a purge of the running cluster deletes the backup's earlier records too.
//
// A record that the running cluster has only taken from an earlier backup wins by its stamp alone, so a newer backup brings its revocations.
//
// A record keeps its stamp unless it must pass a later record. So members with different views of the running catalog still converge on its
// latest records, and Keep can be repeated with a later view.
func (c *Catalog) Keep(running *Snapshot) error {
	backup, taken := c.Snapshot(), running.taken()
	var kept, own []record
	for _, r := range running.records {
		if r.kind == Origin {
			continue
		}
		if i, found := slices.BinarySearchFunc(taken, r, compareNames); r.name != "" && (!found || taken[i].sum != r.sum) {
			r.stamp = backup.stampToWin(r)
			own = append(own, r)
		}
		kept = append(kept, r)
	}
	next := backup.merge(kept)
	taken = slices.DeleteFunc(slices.Clone(next.records), func(r record) bool {
		_, isOwn := slices.BinarySearchFunc(own, r, compareNames)
		return isOwn || r.kind == Origin || r.name == ""
	})
	if _, had := next.Get(Origin, takenRecord); had || len(taken) > 0 {
		list := Edit{Put: map[string]string{takenRecord: string(appendIndex(nil, taken))}}
		kept = append(kept, list.records(Origin, next.latestOfAll()+1)...)
	}
	return c.store(kept)
}

// taken returns the index in takenRecord. If that is unreadable, all records count as the cluster's own.
func (s *Snapshot) taken() []record {
	value, _ := s.Get(Origin, takenRecord)
	d := newDecoder([]byte(value))
	index := d.index()
	if d.End() != nil {
		return nil
	}
	return index
}

// stampToWin returns the least stamp, from that of r on, with which the value of r survives a merge with s.
func (s *Snapshot) stampToWin(r record) Stamp {
	stamp := r.stamp
	if all := s.ofKind(r.kind); len(all) > 0 && all[0].name == "" {
		stamp = max(stamp, all[0].stamp)
	}
	if i, found := slices.BinarySearchFunc(s.records, r, compareNames); found && s.records[i].sum != r.sum {
		stamp = max(stamp, s.records[i].stamp+1)
	}
	return stamp
}
