package dynamo

import (
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// Joint is one operation on keys of several partitions, run as one step of each of them, at one stamp.
//
// REQUIRES: this node is alone on the ring of every partition, and none of them is in a step.
type Joint struct {
	Request // Slot is not looked at

	Slots      []object.Slot // of the keys that Op reads, in their order
	Places     []int         // in Partitions, of the same keys
	Partitions []*Partition  // no two equal
	// Locate returns the slot of a key and its place in Partitions, -1 for none. Only operations that are Open need it.
	Locate func(object.KeyRef) (object.Slot, int)
	// Keyspace is Input.Keyspace. REQUIRES: it is nil unless Partitions are all partitions.
	Keyspace object.Keyspace
	// DropsRows is for a flush. It says that the driver deletes all rows of the partitions in the same batch, before it stores the Writes.
	DropsRows bool
}

// Begin runs the operation. It is Finished then, but not stored: the driver asks every partition for its Ready, stores the Writes of all
// of them as one batch, synced if the first one says so, and tells each partition Refused when the store did not take it.
func (j *Joint) Begin() {
	r := callOf(&j.Request)
	r.needMemory()
	r.Finished, r.Err, r.Seq, r.pages = true, nil, 0, nil
	for _, p := range j.Partitions {
		p.beginStep()
		p.en.out.current = current{req: r, alone: r}
	}
	first := j.Partitions[0]
	first.coord.begun++
	if r.Err = first.coord.meetsAlone(r); r.Err != nil {
		return
	}
	if slices.ContainsFunc(j.Partitions, (*Partition).RegisterLost) {
		r.Err = errRegisterLost
		return
	}
	if slices.ContainsFunc(j.Partitions, func(p *Partition) bool { return p.en.votes && p.voter.owesRows() }) {
		r.Err = ErrOverloaded
		return
	}
	reads := r.reads()
	stamp, err := first.coord.runHere(r, &reads, func() error { return j.load(&reads) })
	r.Err, r.exec.in.Keyspace = err, nil
	if err != nil || stamp.Node == 0 {
		return
	}
	r.putHere(&first.en, len(reads.Keys), rows.Write{Purge: lastTick(stamp, &reads)}, func(i int) rows.Key { return j.key(i, reads.Keys[i]) })
	if reads.Flush != 0 {
		j.flush(reads.Flush, stamp)
	}
	j.refuseIfUnread()
}

// refuseIfUnread discards the batches of all partitions if one batch lacks rows that could not be read.
func (j *Joint) refuseIfUnread() {
	i := slices.IndexFunc(j.Partitions, func(p *Partition) bool { return p.en.out.undo.unread != nil })
	if i < 0 {
		return
	}
	j.Err = j.Partitions[i].en.out.undo.unread
	for _, p := range j.Partitions {
		p.Refused(j.Err)
	}
}

// locate finds the places of keys that the operation has touched since it began.
func (j *Joint) locate(reads *object.ReadSet) error {
	for _, ref := range reads.Keys[len(j.Slots):] {
		slot, place := j.Locate(ref)
		if place < 0 {
			return object.ErrElsewhere
		}
		j.Slots, j.Places = append(j.Slots, slot), append(j.Places, place)
	}
	return nil
}

// grow is Input.Load.
func (j *Joint) grow(more *object.ReadSet) error {
	if err := j.locate(more); err != nil {
		return err
	}
	return callOf(&j.Request).grow(more, func(key int) (*env, object.Slot) { return &j.Partitions[j.Places[key]].en, j.Slots[key] })
}

// key returns key i of the operation in its partition.
func (j *Joint) key(i int, ref object.KeyRef) rows.Key {
	return j.Partitions[j.Places[i]].en.store.Key(&callOf(&j.Request).exec.View.Keys[i], j.Slots[i], ref)
}

// load reads the keys of the operation, each from its own partition.
func (j *Joint) load(reads *object.ReadSet) error {
	r := callOf(&j.Request)
	x, s := &r.exec, &r.steps
	if reads.Open {
		if err := j.locate(reads); err != nil {
			return err
		}
		x.in.Load, x.in.Keyspace = j.grow, j.Keyspace
	}
	x.Begin(len(reads.Keys))
	s.Begin(reads)
	r.limitMemory(j.Partitions[0].en.opts.HasRoom)
	s.ReadOnly = !j.Write
	room := s.Rows[:0]
	for i, ref := range reads.Keys {
		var err error
		if room, err = j.key(i, ref).LoadRow(s, room, i == 0); err != nil {
			return err
		}
	}
	for i, e := range reads.Elements {
		one := object.ReadSet{Keys: reads.Keys, Elements: reads.Elements[i : i+1]}
		if err := j.Partitions[j.Places[e.Key]].en.store.LoadElements(x.View.Keys, s, j.Slots[e.Key], &one); err != nil {
			return fmt.Errorf("read key: %w", err)
		}
	}
	for i, ref := range reads.Keys {
		if err := j.key(i, ref).Ready(); err != nil {
			return err
		}
	}
	return nil
}

// flush adds the tombstones of databases to the batches of all partitions.
func (j *Joint) flush(dbs object.DBSet, stamp object.Stamp) {
	for _, p := range j.Partitions {
		for db := range uint8(object.DBCount) {
			switch {
			case dbs.Has(db) && j.DropsRows:
				p.en.putPurged(db, stamp)
			case dbs.Has(db):
				p.en.putDatabase(db, stamp)
			case j.DropsRows && !p.en.tombstones.of(db).IsZero():
				p.en.putPurged(db, p.en.tombstones.of(db))
			}
		}
	}
}

// meetsAlone returns the error of an operation whose level asks for more replicas than this node, or for none that there is.
func (co *coordinator) meetsAlone(r *call) error {
	choice := r.ReadLevel
	if r.Write {
		choice = r.WriteLevel
	}
	if choice.Level <= quorum.One || choice.Level >= quorum.Any && choice.Level <= quorum.All {
		return nil // the common ones ask for one replica of one
	}
	var t quorum.Tally
	return t.Start(quorum.Requirement{Choice: choice, Write: r.Write, Local: co.localDC(r), Nodes: co.place.replicas})
}
