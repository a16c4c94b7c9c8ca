package userlist

import (
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/server/acl"
)

// Memory is what a node stores about its configuration, to find edits at a later start. It is stored as JSON. Methods return changed copies.
type Memory struct {
	// First is the revision of the list when the node first served; nil until then. It counts for the users that Values lacks.
	First *int `json:"first,omitempty"`
	// Values are the values that are no edits.
	Values map[Key]remembered `json:"values"`
	// Noticed has the edits that the node has seen in its configuration, and has not applied yet.
	Noticed map[Key]remembered `json:"noticed,omitempty"`
}

type remembered struct {
	Sum      string `json:"sum"`
	Revision int    `json:"revision,omitempty"` // in Values: of the change that gave the list this value. In Noticed: see Notice
	Omitted  bool   `json:"omitted,omitempty"`  // the last start lacked the value
}

// NewMemory returns the memory of a node's first start, which finds no edit in f.
func NewMemory(f File) Memory {
	m := Memory{Values: map[Key]remembered{}}
	for _, k := range f.keys() {
		m.Values[k] = remembered{Sum: f.sumOf(k)}
	}
	return m
}

// differences returns the keys in which a file differs from the memory, or which it has again after a start without them.
func (m Memory) differences(f File) []Key {
	keys := slices.AppendSeq(f.keys(), maps.Keys(m.Values))
	slices.Sort(keys)
	return slices.DeleteFunc(slices.Compact(keys), func(k Key) bool {
		was := m.Values[k]
		returns := was.Omitted && !f.omits(k)
		return was.Sum == f.sumOf(k) && !returns
	})
}

// Notice notes the edits in a file, which is older than all changes of the list after a revision.
func (m Memory) Notice(f File, revision int) Memory {
	earlier := m.Noticed
	m.Noticed = map[Key]remembered{}
	for _, k := range m.differences(f) {
		m.Noticed[k] = remembered{Sum: f.sumOf(k), Revision: revision}
		if earlier[k].Sum == f.sumOf(k) {
			m.Noticed[k] = earlier[k]
		}
	}
	return m
}

// Settle notes that the cluster has judged the edits in a file, with the result l.
func (m Memory) Settle(f File, l List) Memory {
	next := Memory{First: m.First, Values: maps.Clone(m.Values), Noticed: maps.Clone(m.Noticed)}
	if m.First == nil {
		next.First = &l.Revision
		for k, value := range m.Values {
			next.Values[k] = remembered{Sum: value.Sum, Revision: l.lastWith(k, value.Sum)}
		}
	}
	for _, k := range m.differences(f) {
		value, sum := next.Values[k], f.sumOf(k)
		value.Omitted = f.omits(k)
		if !value.Omitted { // an omitted value stays, so that it is no edit when it returns
			value = remembered{Sum: sum, Revision: max(m.since(k), l.lastWith(k, sum))}
		}
		next.Values[k] = value
		if m.Noticed[k].Sum == sum {
			delete(next.Noticed, k)
		}
	}
	return next
}

// since returns the revision after which the changes of a key are news to the node's configuration.
func (m Memory) since(k Key) int {
	value, known := m.Values[k]
	if !known && m.First != nil {
		return *m.First
	}
	return value.Revision
}

// Edits are the differences between the configuration of a starting node and its memory.
type Edits struct {
	Node   uint64
	File   File
	Memory Memory // REQUIRES: it has noticed File
}

// Any reports whether the file has a new value.
func (e Edits) Any() bool {
	return slices.ContainsFunc(e.Memory.differences(e.File), func(k Key) bool { return !e.File.omits(k) })
}

// Apply returns the list with the edits. A second call changes nothing. seen has the overrides of commands.
// members are the ids of all nodes; with none, no omitted value is removed.
func (e Edits) Apply(l List, seen *catalog.Snapshot, members []uint64) List {
	before := l
	l.Users = maps.Clone(l.Users)
	l.Omitted = e.reportOmitted(before)
	for _, k := range e.Memory.differences(e.File) {
		if e.File.omits(k) || e.isOutdated(before, k) {
			continue
		}
		delete(l.Omitted, k)
		l.take(e.File, k, seen)
	}
	for _, k := range slices.Sorted(maps.Keys(l.Omitted)) {
		missing := func(id uint64) bool { _, reported := l.Omitted[k][id]; return !reported }
		if len(members) > 0 && e.File.omits(k) && !slices.ContainsFunc(members, missing) {
			delete(l.Omitted, k)
			l.take(e.File, k, seen)
		}
	}
	return l
}

// isOutdated reports whether the file's value of a key may be older than the list's value.
func (e Edits) isOutdated(l List, k Key) bool {
	noticed, sum := e.Memory.Noticed[k].Revision, e.File.sumOf(k)
	if noticed < l.forgotten() || len(l.after(noticed, k)) > 0 {
		return true
	}
	later := l.after(e.Memory.since(k), k)
	if e.Memory.Values[k].Sum == sum { // the value returns after a start without it, which undoes only a removal by such starts
		return len(later) == 0 || !later[len(later)-1].Omitted
	}
	return slices.ContainsFunc(later, func(c change) bool { return c.Sum == sum })
}

// reportOmitted returns the list's Omitted with this node's reports. It drops a key if no member's configuration has lost the value.
func (e Edits) reportOmitted(l List) map[Key]map[uint64]bool {
	lost := slices.DeleteFunc(e.Memory.differences(e.File), func(k Key) bool {
		return !e.File.omits(k) || e.isOutdated(l, k) || e.File.sumOf(k) == k.part().sumOf(l.Users[k.User()])
	})
	next := map[Key]map[uint64]bool{}
	for _, k := range slices.AppendSeq(slices.Clone(lost), maps.Keys(l.Omitted)) {
		nodes := map[uint64]bool{}
		maps.Copy(nodes, l.Omitted[k])
		delete(nodes, e.Node)
		if e.File.omits(k) {
			nodes[e.Node] = slices.Contains(lost, k)
		}
		if slices.Contains(slices.Collect(maps.Values(nodes)), true) {
			next[k] = nodes
		}
	}
	return next
}

// take copies the value of a key from a file, and adds the change to the history. Only the passwords add or remove a user.
func (l *List) take(f File, k Key, seen *catalog.Snapshot) {
	name, part := k.User(), k.part()
	old, given := l.Users[name], f.Users[name]
	changed := []Part{part}
	switch {
	case f.sumOf(k) == part.sumOf(old):
		return
	case old != nil && given != nil:
		u := *old
		part.Copy(&u, given)
		l.Users[name] = &u
	case part.Name != Passwords:
		return
	case given == nil:
		delete(l.Users, name)
	default:
		l.Users[name] = given
		changed = Parts()
	}
	l.Replaced = union(l.Replaced, f.Replaced)
	_, hidden := seen.Get(catalog.Users, k.record())
	for _, p := range changed {
		l.add(change{Key: KeyOf(name, p.Name), Sum: p.sumOf(given), Hidden: hidden, Omitted: f.omits(k)})
	}
}

// Override reports whether the file's value of a key may replace the value of a command, and then adds that to the history of l.
// It must not if another node's equal edit has come into force before: the command is then later than the edit.
func (e Edits) Override(l *List, k Key) bool {
	c := change{Key: k, Sum: e.File.sumOf(k)}
	if slices.Contains(l.after(e.Memory.since(k), k), c) {
		return false
	}
	l.add(c)
	return true
}

// Differing returns the names of the users of a file that differ from the list, in ascending order.
func (l List) Differing(f File) (names []string) {
	for _, k := range f.keys() {
		if !f.omits(k) && f.sumOf(k) != k.part().sumOf(l.Users[k.User()]) {
			names = append(names, k.User())
		}
	}
	if f.Users[acl.DefaultUser].NoPass && !l.Users[acl.DefaultUser].NoPass {
		names = append(names, acl.DefaultUser)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
