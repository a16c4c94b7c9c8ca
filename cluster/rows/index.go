package rows

import "github.com/rondokv/rondo/datatype/object"

// index finds the elements of one data type by something other than their names. A type that is read only by name, or by runs of names,
// needs none. Implementations have no state: it is in rows, or in the Store's caches.
type index interface {
	// serves reports whether a run is read through this index.
	serves(r *object.Run) bool
	// load adds the elements of a run to the key's state, and appends to its Runs the range that they cover.
	load(key Key, r *object.Run) error
	// update follows the changed elements of a key that is being stored with element rows. It is called before the key row is written, and
	// while the key row still has the elements that are being unpacked.
	update(key Key)
	// rebuild makes the index anew if a recount has found it out of date.
	rebuild(key Key) error
	// kinds returns the type byte of the elements, and that of the index's own rows; 0 if it has none.
	kinds() (elements, own byte)
}

// indexes returns the indexes of all data types.
func indexes() [5]index {
	return [...]index{zsetIndex{}, listIndex{}, streamIndex{}, groupIndex{}, expiryIndex{}}
}

// upkeepOf returns the upkeep of a data type; nil for a type that needs none.
func upkeepOf(t object.Type) upkeep {
	if t == object.TypeStream {
		return streamUpkeep{}
	}
	return nil
}

// maxRanksOf returns for how many keys a partition remembers the ranks of a kind.
func maxRanksOf(kind byte) int {
	switch kind {
	case object.SubStreamEntry:
		return maxStreamRanks
	case object.SubStreamState:
		return maxCountedRanks
	}
	return maxRanks
}

// indexOf returns the index that serves a run; nil for a plain run of names.
func indexOf(r *object.Run) index {
	for _, x := range indexes() {
		if x.serves(r) {
			return x
		}
	}
	return nil
}

// indexedKind returns the type byte of the elements that rows of a kind stand for. That is kind itself, except for the rows of an index.
func indexedKind(kind byte) byte {
	for _, x := range indexes() {
		if elements, own := x.kinds(); own == kind {
			return elements
		}
	}
	return kind
}

func isIndexRow(kind byte) bool { return kind != 0 && indexedKind(kind) != kind }

// hasIndexRows reports whether an index stores rows for the elements of a kind.
func hasIndexRows(kind byte) bool {
	for _, x := range indexes() {
		if elements, own := x.kinds(); elements == kind && own != 0 {
			return true
		}
	}
	return false
}

// margin is how many more elements a run by position or rank has at either end: changes that replicas report may shift it.
func (key Key) margin() int {
	if key.host.OnlyReplica() {
		return 0
	}
	return maxToldRecent
}

// Reindex rebuilds the indexes that are out of date after Recount.
func (key Key) Reindex() error {
	for _, x := range indexes() {
		if err := x.rebuild(key); err != nil {
			return err
		}
	}
	return nil
}
