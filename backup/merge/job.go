package merge

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

// Job makes a data directory from the members of a backup. Only Dir and Members must be set.
type Job struct {
	Dir     string // empty or missing. After an error the caller deletes it
	Members []Member
	Replay  Replay // is merged after the members
	// PartitionSlots is the size of a partition, if the backup has no ring.
	PartitionSlots int
	// Wants reports whether the store gets a partition; nil: it gets all.
	Wants func(ring.Partition) bool
	// Node is the id of the store; 0: a random id.
	Node object.NodeID
	// DiskReserve is engine.Options.DiskReserve.
	DiskReserve int64
	// Prepare may refuse the store, or save more state in it. It is called after the layout is saved, and before the first row.
	Prepare func(*engine.Store) error
	// Finish may change the states that belong to the whole cluster. It is called after all members are merged.
	Finish func(*engine.Store) error
	// Progress is called with the bytes of all members and segments, and an estimate of the part that is done.
	Progress func(done, all int64)
}

// Run makes the data directory. Its store has no counts and no expiry index, so a node builds them at its start.
func (j Job) Run(ctx context.Context) (err error) {
	coverage, err := Survey(j.Members)
	if err != nil {
		return err
	}
	j.PartitionSlots = cmp.Or(coverage.PartitionSlots, j.Replay.PartitionSlots, j.PartitionSlots, ring.DefaultSlotsPerPartition)
	m := &merger{Job: j, coverage: coverage, scratch: filepath.Join(j.Dir, engine.BackupsDir)}
	a := engine.Adoption{Node: cmp.Or(j.Node, object.NodeID(rand.Uint64()|1)), Secret: j.Members[0].Manifest.Secret}
	a.Change = func(*engine.Store) error { return nil }
	for _, member := range j.Members {
		a.Ceiling, m.all = max(a.Ceiling, member.Manifest.Ceiling), m.all+member.Manifest.Bytes()
	}
	for _, s := range j.Replay.Segments {
		a.Ceiling, m.all = max(a.Ceiling, j.Replay.Period.To+1), m.all+s.Bytes
	}
	o := engine.Options{Secret: a.Secret, RowCacheBytes: -1, BlockCacheBytes: 64 << 20, MemTableBytes: 16 << 20, MaxOpenFiles: 256, DiskReserve: j.DiskReserve}
	m.store, err = engine.Open(filepath.Join(m.scratch, "store"), o)
	if err != nil {
		return err
	}
	if err = m.mergeAll(ctx); err == nil {
		_, err = m.store.Copy(engine.RowsPath(j.Dir)) // only a copy can take a given id. Its tables are hard links
	}
	if err := errors.Join(err, m.store.Close(), os.RemoveAll(m.scratch)); err != nil {
		return err
	}
	return engine.Adopt(j.Dir, a, o)
}

// merger is a running Job.
type merger struct {
	Job
	coverage  Coverage
	scratch   string
	store     *engine.Store
	writer    *writer
	states    states
	wanted    []object.Span
	lacking   []object.Span // the wanted rows of which no owner has had a complete copy so far
	done, all int64
}

// spansOf returns the rows of the partitions whose first slot passes a test.
func (m *merger) spansOf(passes func(first object.Slot) bool) (spans []object.Span) {
	for first := 0; first < object.SlotCount; first += m.PartitionSlots {
		if passes(object.Slot(first)) {
			spans = append(spans, object.Span{Lo: object.AppendSlotKey(nil, uint16(first)), Hi: object.AppendSlotKey(nil, uint16(first+m.PartitionSlots))})
		}
	}
	return object.JoinSpans(spans)
}

func (m *merger) wants(slot object.Slot) bool {
	return m.Wants == nil || m.Wants(ring.Partition(int(slot)/m.PartitionSlots))
}

func (m *merger) report(done int64) {
	if m.Progress != nil {
		m.Progress(done, m.all)
	}
}

func (m *merger) mergeAll(ctx context.Context) error {
	m.writer, m.wanted = newWriter(m.store, m.PartitionSlots), m.spansOf(m.wants)
	m.lacking = m.wanted
	m.report(0)
	for _, member := range m.Members {
		if err := m.mergeMember(ctx, member); err != nil {
			return fmt.Errorf("node %016x of the backup %s: %w", uint64(member.Manifest.Node), member.Manifest.Name, err)
		}
		m.done += member.Manifest.Bytes()
		m.report(m.done)
	}
	switch {
	case len(m.lacking) > 0:
		return errors.New("some keys were damaged on all their replicas in the backup. Use another backup")
	case !m.states.informed:
		return errors.New("no member of the backup had the cluster's users and settings. Use another backup")
	}
	if err := m.replay(ctx); err != nil {
		return err
	}
	if m.Finish != nil {
		if err := m.Finish(m.store); err != nil {
			return err
		}
	}
	return m.store.Sync()
}

func (m *merger) mergeMember(ctx context.Context, member Member) (err error) {
	dir := filepath.Join(m.scratch, "member")
	tables, err := newTableCache(ctx, member, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, tables.close(), os.RemoveAll(dir)) }()
	from, err := engine.OpenCopy(tables, dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, from.Close()) }()
	err = m.states.add(from, m.store)
	if err == nil && m.states.members == 1 && m.Prepare != nil {
		err = m.Prepare(m.store)
	}
	if err != nil {
		return err
	}
	lost, err := from.Lost()
	if err != nil {
		return err
	}
	owned := m.spansOf(func(first object.Slot) bool { return m.coverage.owns(member.Manifest.Node, first) })
	m.lacking = without(m.lacking, without(owned, lost))
	return m.mergeRows(ctx, from, member.Manifest.Bytes())
}

// mergeRows also reads the partitions that the member did not own: a former owner may not have handed its rows over yet.
func (m *merger) mergeRows(ctx context.Context, from *engine.CopyReader, size int64) error {
	hints := object.Span{Lo: []byte{object.SpaceHint}, Hi: []byte{object.SpaceHint + 1}}
	var reached object.Slot
	err := from.Each(object.JoinSpans(append([]object.Span{hints}, m.wanted...)), func(key, row []byte) error {
		if _, hint := object.ParseHintPrefix(key); hint {
			key = key[object.HintPrefixLen:]
		}
		at, err := object.ParseRowKey(key)
		if err := cmp.Or(err, ctx.Err()); err != nil || !m.wants(at.Slot) {
			return err
		}
		if at.Slot > reached {
			reached = at.Slot
			m.report(m.done + size/object.SlotCount*int64(reached))
		}
		return m.writer.add(key, row)
	})
	if err != nil {
		return err
	}
	return m.writer.flush()
}

// without returns the parts of spans that are in no span of out.
func without(spans, out []object.Span) []object.Span {
	for _, o := range out {
		var left []object.Span
		for _, s := range spans {
			left = append(left, s.Without(o)...)
		}
		spans = left
	}
	return spans
}
