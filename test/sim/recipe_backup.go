package sim

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// backup takes a backup of the cluster as the admin command does. Each step reaches each node after a delay of its own, and begins when all
// nodes have done the step before.
type backup struct {
	w            *world
	r            rng
	doc          *ring.Document
	began        Time
	delay, lease Time
	members      []*backupMember
	down         []*node                  // members that the backup leaves out
	keys         map[int]*object.KeyState // the keys of the groups, merged from the copies of their owners
	late         *node                    // its copy waits: see straggle
	beforeLast   func()                   // is called when only that copy is missing
	copies       int
	copying      int // the number of records when the first copy was made
	over         bool
}

type backupMember struct {
	*node
	pausedIn  uint32 // the life
	until     Time   // the end of the lease, by the node's clock
	recovered uint64 // at its copy
}

// scheduleBackup takes one backup after the other while clients work.
func (w *world) scheduleBackup(r rng) {
	every := 150 * millisecond
	if (w.plan.has(featureSpans) || w.plan.has(featureMixed)) && w.plan.profile == ProfileCalm {
		every = 2 * second // each pause makes the transactions over several slots begin again, and one must fit between two pauses
	}
	w.after(r.around(every), nil, func() {
		if w.phase != chaos {
			return
		}
		b := &backup{w: w, r: r, doc: w.doc, began: w.now, keys: map[int]*object.KeyState{}}
		b.delay, b.lease = oneOf(r, millisecond, 5*millisecond, 20*millisecond), oneOf(r, 60*millisecond, 400*millisecond, 400*millisecond)
		for _, n := range w.nodes {
			switch {
			case b.doc.Member(ring.NodeID(n.id)) == nil:
			case !n.up:
				b.down = append(b.down, n)
			default:
				b.members = append(b.members, &backupMember{node: n})
			}
		}
		if b.doc.Stage != ring.Stable || 2*len(b.down) >= w.ring.Replicas() || slices.ContainsFunc(b.members, func(m *backupMember) bool { return !b.serves(m) }) {
			w.scheduleBackup(r)
			return
		}
		b.straggle()
		w.after(2*b.lease, nil, func() { b.end(false) })
		b.run(b.pause, b.quiet, b.copy, b.resume)
	})
}

// straggle may let an owner of a group make the last copy. Just before that, clients write two keys of the group one after the other, and that
// owner gets only the rows of the second write.
func (b *backup) straggle() {
	w, r, t := b.w, b.r, transactor{b.w, b.r}
	keys := slices.DeleteFunc(slices.Clone(oneOf(r, w.plan.register.groups...).keys), func(key int) bool { return w.plan.keys[key].expire })
	if len(keys) < 2 || !w.maySplit() || r.chance(0.5) {
		return
	}
	owners := w.replicasOf(keys[0])
	if len(owners) < 3 {
		return
	}
	r.Shuffle(len(keys), func(i, j int) { keys[i], keys[j] = keys[j], keys[i] })
	write := func(key int, then func()) {
		c := t.draw(key, false)
		for c.verb.reads() {
			c = t.draw(key, false)
		}
		t.guest(owners[0], []command{c}, then)
	}
	b.late = oneOf(r, owners[1:]...)
	b.beforeLast = func() {
		l := w.link(owners[0], b.late)
		l.sheds = 1
		write(keys[0], func() {
			l.sheds = 0
			w.after(microsecond, nil, func() { write(keys[1], nil) }) // at the same instant the two would count as concurrent
		})
		trip := 2*(w.plan.netMin+w.plan.netMean) + w.plan.syncMean
		w.after(r.around(10*trip), nil, func() { l.sheds, b.late = 0, nil })
	}
}

// serves reports whether a member works by the ring of the backup.
func (b *backup) serves(m *backupMember) bool {
	return m.up && len(m.parts) > 0 && !slices.ContainsFunc(m.works, func(e ring.Epoch) bool { return e != b.doc.Epoch })
}

// run takes the steps in order. A member repeats a step until it returns true. A member that crashes never answers.
func (b *backup) run(steps ...func(*backupMember) bool) {
	if len(steps) == 0 {
		b.end(true)
		return
	}
	left := len(b.members)
	for _, m := range b.members {
		var try func()
		try = func() {
			switch {
			case b.over:
			case b.w.phase != chaos || b.w.doc != b.doc || !b.serves(m) || m.pausedIn != 0 && (m.pausedIn != m.life || m.time() >= m.until):
				b.end(false)
			case !steps[0](m):
				b.w.after(2*millisecond, m.node, try)
			default:
				if left--; left == 0 {
					b.run(steps[1:]...)
				}
			}
		}
		b.w.after(b.r.around(b.delay)*Time(b.r.IntN(3)), m.node, try)
	}
}

func (b *backup) pause(m *backupMember) bool {
	m.pausedIn, m.until = m.life, m.time()+b.lease
	b.w.backupPause = max(b.w.backupPause, b.w.now+b.lease)
	for p := range m.parts {
		m.step(p, func(part *dynamo.Partition) { part.Pause(m.time(), m.until) })
	}
	return true
}

func (b *backup) quiet(m *backupMember) bool {
	return !slices.ContainsFunc(m.parts, func(part *dynamo.Partition) bool { return !part.Quiet() })
}

func (b *backup) copy(m *backupMember) bool {
	if m.node == b.late {
		return false
	}
	if b.copies == 0 {
		b.copying = len(b.w.records)
	}
	if b.copies++; b.late != nil && b.copies == len(b.members)-1 {
		b.beforeLast()
	}
	m.recovered = m.node.recoveredBy()
	// A real checkpoint commits the log first. That matters only for a sole replica, whose writes use no register and are not paused.
	if b.w.ring.Replicas() == 1 || len(b.members) == 1 {
		if err := m.store.Sync(); err != nil {
			panic(err)
		}
	}
	for key := range b.w.plan.keys {
		if plan := &b.w.plan.keys[key]; plan.group == 0 || !b.w.owns(m.node, plan.slot) {
			continue
		}
		k := m.keyState(key)
		if b.keys[key] == nil {
			b.keys[key] = &object.KeyState{AllElements: true}
		}
		if _, err := b.keys[key].Merge(&k); err != nil {
			b.w.fail("I40 backup", key, "the copy of node %d does not merge: %v", m.index, err)
		}
	}
	return true
}

func (b *backup) resume(m *backupMember) bool {
	if m.node.recoveredBy() != m.recovered || slices.ContainsFunc(b.down, func(n *node) bool { return n.up }) {
		b.end(false)
		return false
	}
	for p := range m.parts {
		m.step(p, func(part *dynamo.Partition) { part.Unpause(m.time()) })
	}
	return true
}

func (n *node) recoveredBy() (sum uint64) {
	for _, part := range n.parts {
		sum += part.Recovered()
	}
	return sum
}

// end counts the backup. After a failure the pauses end with their leases.
func (b *backup) end(taken bool) {
	if b.over {
		return
	}
	b.over = true
	b.w.scheduleBackup(b.r)
	if !taken {
		b.w.totals.BackupsFailed++
		return
	}
	b.w.totals.Backups++
	b.w.backupPause = 0
	for i := range b.w.plan.register.groups {
		for _, keys := range b.cuts(&b.w.plan.register.groups[i]) {
			if rec := b.asRead(keys); len(rec.commands) > 0 {
				b.w.backups = append(b.w.backups, rec)
			}
		}
	}
}

// cuts splits a group into the keys that the backup shows at one time. Sole replicas are not paused, so a write that begins between two
// copies can be in the later copy, while the earlier copy lacks the write before it.
func (b *backup) cuts(g *group) [][]int {
	w := b.w
	writes := func(rec *record) bool { return rec.write && w.plan.groupOf(rec.commands[0].key) == g }
	if w.ring.Replicas() > 1 || !slices.ContainsFunc(w.records[b.copying:], writes) {
		return [][]int{g.keys}
	}
	byOwner := make([][]int, len(w.nodes))
	for _, key := range g.keys {
		owner := w.replicasOf(key)[0].index
		byOwner[owner] = append(byOwner[owner], key)
	}
	return byOwner
}

// asRead returns the backup as one read of some keys. It leaves out the keys that may expire, since a backup has no time to judge them by.
func (b *backup) asRead(keys []int) *record {
	rec := &record{client: -1, node: -1, invoked: b.began, finished: b.w.now, outcome: succeeded}
	for _, key := range keys {
		if b.w.plan.keys[key].expire {
			continue
		}
		c, k := command{verb: verbGet, key: key}, b.keys[key]
		k.Look(0)
		res := result{looked: true}
		if b.w.plan.keys[key].class == classQueue {
			res.list = listOf(k)
		} else {
			res.saw = look(k, &c)
		}
		rec.commands, rec.results = append(rec.commands, c), append(rec.results, res)
	}
	return rec
}

// checkBackups is I40: a backup that has succeeded is like one read of all keys of a group, at some time while it was taken. So it has every
// write that was acknowledged before it began, and no part of a transaction. REQUIRES: s has found an order without the backups.
func (w *world) checkBackups(s *serial) {
	with := serial{plan: s.plan, group: s.group, known: slices.Clone(s.known), unknown: s.unknown, follows: s.follows, tried: map[[2]uint64]bool{}}
	for i, rec := range w.backups {
		if rec.id = uint32(len(w.records) + i); w.plan.groupOf(rec.commands[0].key) == s.group {
			with.known = append(with.known, rec)
		}
	}
	if len(with.known) == len(s.known) {
		return
	}
	slices.SortStableFunc(with.known, func(a, b *record) int { return cmp.Compare(a.invoked, b.invoked) })
	with.placed = make([]bool, len(w.records)+len(w.backups))
	switch {
	case with.search(cells{}, 0, 0):
		w.totals.Checks[checkBackup] += uint64(len(with.known) - len(s.known))
	case with.steps >= maxLinear:
		w.totals.Checks[checkUndecided]++
	default:
		w.fail("I40 backup", s.group.keys[0], "its group never had the state of a backup (client -1): no order goes on with one of %v", with.stuck)
	}
}
