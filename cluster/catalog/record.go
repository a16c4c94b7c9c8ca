package catalog

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"iter"
	"slices"
	"strings"
)

// Kind separates the records of the catalog's users. Values are permanent: append only. A node stores and passes on unknown kinds too.
type Kind uint8

const (
	// Libraries are function libraries. A record has the library's name, and its source code as the value.
	Libraries Kind = 1
	// Settings are the ring-wide settings that commands have set. A record has the setting's name and its value.
	Settings Kind = 2
	// Users are the users that commands have changed or deleted. A record has the user's name.
	Users Kind = 3
	// Origin are the records that say where the cluster comes from. Each restore writes them anew.
	Origin Kind = 4
	// Logins hold the cluster's list of the users and passwords that come from configuration. Records of kind Users override it.
	Logins Kind = 5
)

// Stamp orders the changes of one kind. It is the wall clock in ns since the Unix epoch, raised above all stamps that the writer has seen.
type Stamp uint64

// header identifies one version of a record. A tombstone with the empty name deletes all earlier records of its kind.
type header struct {
	kind  Kind
	name  string
	stamp Stamp
	sum   uint64 // of the value; 0 for a tombstone
}

type record struct {
	header
	value string
}

func compareNames(a, b record) int {
	return cmp.Or(cmp.Compare(a.kind, b.kind), strings.Compare(a.name, b.name))
}

// compareVersions orders two records of one name. The sum decides between equal stamps, so all nodes choose the same record.
func compareVersions(a, b record) int {
	return cmp.Or(cmp.Compare(a.stamp, b.stamp), cmp.Compare(a.sum, b.sum))
}

// latestFirst orders records by name, and the versions of one name from the latest to the earliest.
func latestFirst(a, b record) int { return cmp.Or(compareNames(a, b), compareVersions(b, a)) }

func sumOf(value string) uint64 {
	sum := sha256.Sum256([]byte(value))
	return max(1, binary.BigEndian.Uint64(sum[:]))
}

// Edit is one atomic change of the records of a kind. Clear applies first, then Delete, then Put. Names must not be empty.
type Edit struct {
	Clear  bool // delete all records, also those that this node has not seen yet
	Delete []string
	Put    map[string]string // values by name
	// Confirm names records that the caller acknowledges as they are. In a cluster they get the stamp of this change: they may come from
	// a change that timed out, which another writer has not seen and could still replace.
	Confirm []string
}

// Edits are one atomic change of the records of several kinds.
type Edits map[Kind]Edit

// Put adds a record to the change, unless seen has it already.
func (e Edits) Put(seen *Snapshot, kind Kind, name, value string) {
	if old, found := seen.Get(kind, name); found && old == value {
		return
	}
	edit := e[kind]
	if edit.Put == nil {
		edit.Put = map[string]string{}
	}
	edit.Put[name] = value
	e[kind] = edit
}

// Delete adds a tombstone to the change, if seen has the record.
func (e Edits) Delete(seen *Snapshot, kind Kind, name string) {
	if _, found := seen.Get(kind, name); found {
		edit := e[kind]
		edit.Delete = append(edit.Delete, name)
		e[kind] = edit
	}
}

// Confirm adds names to Edit.Confirm.
func (e Edits) Confirm(kind Kind, names ...string) {
	edit := e[kind]
	edit.Confirm = append(edit.Confirm, names...)
	e[kind] = edit
}

func (e Edits) empty() bool {
	for _, edit := range e {
		if edit.Clear || len(edit.Delete)+len(edit.Put)+len(edit.Confirm) > 0 {
			return false
		}
	}
	return true
}

// confirmed returns the records of Confirm that the edit does not change otherwise, with a new stamp.
func (e Edit) confirmed(seen *Snapshot, kind Kind, at Stamp) (all []record) {
	for _, name := range e.Confirm {
		_, replaced := e.Put[name]
		if value, found := seen.Get(kind, name); found && !replaced && !e.Clear && !slices.Contains(e.Delete, name) {
			all = append(all, record{header{kind, name, at, sumOf(value)}, value})
		}
	}
	return all
}

func (e Edit) records(kind Kind, at Stamp) []record {
	var all []record
	if e.Clear {
		all = append(all, record{header: header{kind: kind, stamp: at}})
	}
	for _, name := range e.Delete {
		all = append(all, record{header: header{kind: kind, name: name, stamp: at}})
	}
	for name, value := range e.Put {
		all = append(all, record{header{kind, name, at, sumOf(value)}, value})
	}
	return all
}

// Snapshot is the catalog at one moment. It never changes, and a catalog returns the same pointer until its records change.
type Snapshot struct {
	records []record // ascending by kind and name, one for each name
	digest  [sha256.Size]byte
}

// newSnapshot keeps the latest record of each name, unless a Clear has deleted it. It takes over the slice.
func newSnapshot(all []record) *Snapshot {
	slices.SortFunc(all, latestFirst)
	all = slices.CompactFunc(all, func(a, b record) bool { return compareNames(a, b) == 0 })
	var cleared header
	all = slices.DeleteFunc(all, func(r record) bool {
		if r.name == "" { // it comes first in its kind
			cleared = r.header
		}
		return r.kind == cleared.kind && r.stamp < cleared.stamp
	})
	return &Snapshot{records: all, digest: sha256.Sum256(appendIndex(nil, all))}
}

// merge returns the snapshot with more records; s itself if they change nothing.
func (s *Snapshot) merge(more []record) *Snapshot {
	if len(more) == 0 {
		return s
	}
	// newSnapshot takes linear time for records that are in order.
	all, rest := make([]record, 0, len(s.records)+len(more)), s.records
	for _, r := range slices.SortedFunc(slices.Values(more), latestFirst) {
		i, _ := slices.BinarySearchFunc(rest, r, latestFirst)
		all, rest = append(append(all, rest[:i]...), r), rest[i:]
	}
	if next := newSnapshot(append(all, rest...)); next.digest != s.digest {
		return next
	}
	return s
}

// missingFrom returns the records that a node with this index lacks, or has in an earlier version.
func (s *Snapshot) missingFrom(index []record) (missing []record) {
	for _, r := range s.records {
		if i, found := slices.BinarySearchFunc(index, r, compareNames); !found || compareVersions(index[i], r) < 0 {
			missing = append(missing, r)
		}
	}
	return missing
}

func (s *Snapshot) ofKind(kind Kind) []record {
	byKind := func(r record, kind int) int { return cmp.Compare(int(r.kind), kind) }
	from, _ := slices.BinarySearchFunc(s.records, int(kind), byKind)
	to, _ := slices.BinarySearchFunc(s.records, int(kind)+1, byKind)
	return s.records[from:to]
}

// All returns the names and values of a kind, in ascending order of names.
func (s *Snapshot) All(kind Kind) iter.Seq2[string, string] {
	return func(yield func(name, value string) bool) {
		for _, r := range s.ofKind(kind) {
			if r.sum != 0 && !yield(r.name, r.value) {
				return
			}
		}
	}
}

// Get returns the value of a record, and whether there is one.
func (s *Snapshot) Get(kind Kind, name string) (value string, found bool) {
	i, found := slices.BinarySearchFunc(s.records, record{header: header{kind: kind, name: name}}, compareNames)
	if !found || s.records[i].sum == 0 {
		return "", false
	}
	return s.records[i].value, true
}

// Deleted reports whether a name has a tombstone. A Clear or a purge in a later change drops the tombstone.
func (s *Snapshot) Deleted(kind Kind, name string) bool {
	i, found := slices.BinarySearchFunc(s.records, record{header: header{kind: kind, name: name}}, compareNames)
	return found && name != "" && s.records[i].sum == 0
}

// Latest returns the stamp of the latest change of a kind; 0 if there was none.
func (s *Snapshot) Latest(kind Kind) (latest Stamp) {
	for _, r := range s.records {
		if r.kind == kind {
			latest = max(latest, r.stamp)
		}
	}
	return latest
}

func (s *Snapshot) latestOfAll() (latest Stamp) {
	for _, r := range s.records {
		latest = max(latest, r.stamp)
	}
	return latest
}

// size returns about how many bytes the stored snapshot takes.
func (s *Snapshot) size() (bytes int) {
	for _, r := range s.records {
		bytes += minHeaderBytes + len(r.name) + len(r.value)
	}
	return bytes
}
