package dynamo

import "github.com/rondokv/rondo/engine/object"

// databaseTombstones are the tombstones of a partition's databases. They take no memory until the first flush.
type databaseTombstones struct {
	stamps *[object.DBCount]object.Stamp
}

// of returns the tombstone of a database; zero for none.
func (d *databaseTombstones) of(db uint8) object.Stamp {
	if d.stamps == nil {
		return object.Stamp{}
	}
	return d.stamps[db]
}

// all returns the tombstones by database.
func (d *databaseTombstones) all() (stamps [object.DBCount]object.Stamp) {
	if d.stamps != nil {
		stamps = *d.stamps
	}
	return stamps
}

func (d *databaseTombstones) set(db uint8, tombstone object.Stamp) {
	if d.of(db) == tombstone {
		return
	}
	if d.stamps == nil {
		d.stamps = new([object.DBCount]object.Stamp)
	}
	d.stamps[db] = tombstone
}
