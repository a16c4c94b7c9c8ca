package merge

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

var small = engine.Options{Secret: object.Secret{K0: 1}, RowCacheBytes: -1, BlockCacheBytes: 1 << 20, MemTableBytes: 1 << 20, DiskReserve: -1}

const partitionSlots = 1024

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// replica is a store whose rows a test writes directly.
type replica struct {
	*engine.Store
	t   *testing.T
	dir string
	id  object.NodeID
}

func open(t *testing.T, dir string) replica {
	s, err := engine.Open(dir, small)
	must(t, err)
	t.Cleanup(func() { must(t, s.Close()) })
	id, _, _ := s.Identity()
	return replica{s, t, dir, id}
}

func newRing(t *testing.T, nodes, replicas int) (all []replica) {
	var members []ring.Member
	for i := range nodes {
		all = append(all, open(t, t.TempDir()))
		members = append(members, ring.Member{Node: ring.Node{ID: ring.NodeID(all[i].id), Weight: 1}})
	}
	d, err := founding.Found(founding.Charter{Name: "rondo", Replicas: replicas, Slots: partitionSlots}, members)
	must(t, err)
	d.Phase = founding.Formed
	for _, r := range all {
		must(t, member.Restore(r, d, r.id, false))
	}
	return all
}

func backUp(all ...replica) (members []Member) {
	for _, r := range all {
		take := backup.Taking{Name: "monday", Dir: r.dir, Progress: func(_, _ int64) {}}
		_, err := take.Take(r.t.Context(), r.Store, func(*founding.Document) {})
		must(r.t, err)
		m, err := Local(backup.Where(r.dir, take.Name))
		must(r.t, err)
		members = append(members, m)
	}
	return members
}

func run(t *testing.T, j Job) (dir string, err error) {
	j.Dir, j.DiskReserve = t.TempDir(), -1
	return j.Dir, j.Run(t.Context())
}

func (r replica) put(key, row []byte) {
	_, err := r.Apply([]object.Write{{Key: key, Row: row}})
	must(r.t, err)
}

func rowKey(prefix []byte, slot object.Slot, name string) []byte {
	return object.AppendRowKey(prefix, small.Secret, slot, object.KeyRef{Name: []byte(name)}, nil)
}

// load reads a key with all its elements.
func (r replica) load(slot object.Slot, name string) (*writer, *object.KeyState) {
	w, keys := newWriter(r.Store, partitionSlots), make([]object.KeyState, 1)
	var flush object.DatabaseRow
	first := slot - slot%partitionSlots
	must(r.t, rows.Read(r, object.AppendDatabaseKey(nil, first, 0), &flush))
	w.host.slot, w.host.flushes[database{first: first}] = slot, flush.Tombstone
	must(r.t, w.store.Load(keys, &w.scratch, slot, &object.ReadSet{Keys: []object.KeyRef{{Name: []byte(name)}}, Elements: []object.ElementRef{{}}, Strings: true}))
	keys[0].Look(0)
	return w, &keys[0]
}

func (r replica) write(slot object.Slot, name string, at object.HLC, m *object.Mutation) {
	w, k := r.load(slot, name)
	if at%2 == 1 {
		w.options.StringBytes = 0 // long strings stay in their key rows, as before store format 12
	}
	for i := range m.Changes {
		k.Apply(&m.Changes[i], object.Stamp{HLC: at, Node: r.id, Inc: 1})
	}
	w.store.Key(k, slot, object.KeyRef{Name: []byte(name)}).Put(rows.Write{Scratch: &w.scratch}, nil)
	must(r.t, w.host.apply())
}

// describe returns the parts of a key that no tombstone covers.
func describe(k *object.KeyState) string {
	row := k.Row.Left(k.Database, 0)
	text := row.AppendCanonical(slices.Clone(row.Value.Bytes))
	for _, e := range k.Elements {
		if left := e.Row.Left(object.MaxOf(k.Database, k.Row.Tombstone), 0); !left.IsZero() {
			text = left.AppendCanonical(append(append(text, e.Sub...), left.Value...))
		}
	}
	return string(text)
}

func drawChange(random *rand.Rand, key int) *object.Mutation {
	m, value := new(object.Mutation), fmt.Append(nil, "v", random.Int())
	switch {
	case random.IntN(8) == 0:
		m.Delete(0)
	case key%8 == 0:
		m.Set(0, append(value, make([]byte, rows.DefaultStringBytes)...), 0)
	case key%4 == 0:
		m.Set(0, value, int64(random.IntN(2))<<41)
	case key%4 == 1:
		m.Add(0, 1)
	case key%4 == 2:
		m.PutSibling(0, nil, false, value)
	default:
		for _, field := range random.Perm(2 * pageRows)[:[]int{2, 5, pageRows + 9}[random.IntN(3)]] {
			if sub := fmt.Append([]byte{object.SubHashField}, field); random.IntN(4) == 0 {
				m.DropElement(0, sub)
			} else {
				m.SetElement(0, sub, value)
			}
		}
	}
	return m
}

// Each write reaches only one member. The store must equal a merge of whole keys in memory.
func TestWritesOfSingleReplicas(t *testing.T) {
	t.Parallel()
	const keys, writes = 64, 400
	all, random := newRing(t, 3, 2), rand.New(rand.NewPCG(1, 2))
	slotOf := func(key int) object.Slot { return object.Slot(key * 61) }
	for at := range object.HLC(writes) {
		key := random.IntN(keys)
		all[random.IntN(3)].write(slotOf(key), fmt.Sprint(key), at+1, drawChange(random, key))
	}
	long := new(object.Mutation)
	long.Set(0, make([]byte, 1<<20+1), 0)
	all[1].write(0, "0", writes+1, long)
	all[1].write(slotOf(8), "8", writes+2, long) // this string is detached
	for i, r := range all {
		flush := object.DatabaseRow{Tombstone: object.Stamp{HLC: []object.HLC{100, 300, 200}[i], Node: 1, Inc: 1}}
		r.put(object.AppendDatabaseKey(nil, partitionSlots, 0), flush.AppendRow(nil))
		c := catalog.New(catalog.Options{Save: func(b []byte) error { return r.SaveState(backup.CatalogState, b) }})
		must(t, c.Import(catalog.Libraries, catalog.Stamp(flush.Tombstone.HLC), map[string]string{"lib": fmt.Sprint(i)}))
		must(t, r.RaiseCeiling(object.HLCOf(int64(flush.Tombstone.HLC))))
	}
	hint := object.KeyRow{Value: object.Value{Stamp: object.Stamp{HLC: 1, Node: 1, Inc: 1}, Kind: object.ValueBase, Int: 7}}
	for _, slot := range []object.Slot{5, 3 * partitionSlots} {
		all[2].put(rowKey(object.AppendHintPrefix(nil, 99), slot, "hinted"), hint.AppendRow(nil))
	}

	dir, err := run(t, Job{Members: backUp(all...), Node: 77, Wants: func(p ring.Partition) bool { return p != 3 }})
	must(t, err)
	merged := open(t, dir)
	for key := range keys {
		want := &object.KeyState{AllElements: true}
		for i := 0; i < len(all) && slotOf(key)/partitionSlots != 3; i++ {
			_, k := all[i].load(slotOf(key), fmt.Sprint(key))
			_, err := want.Merge(k)
			must(t, err)
		}
		if _, got := merged.load(slotOf(key), fmt.Sprint(key)); describe(got) != describe(want) {
			t.Errorf("key %d is %.80q; want %.80q", key, describe(got), describe(want))
		}
	}
	for slot, want := range map[object.Slot]int64{5: 7, 3 * partitionSlots: 0} {
		if _, got := merged.load(slot, "hinted"); got.Row.Value.Int != want {
			t.Errorf("the hint of slot %d has become %+v", slot, got.Row)
		}
	}
	stored, err := merged.LoadState(backup.CatalogState)
	must(t, err)
	c := catalog.New(catalog.Options{})
	must(t, c.Load(stored))
	if lib, _ := c.Snapshot().Get(catalog.Libraries, "lib"); lib != "1" || merged.id != 77 || merged.Ceiling() < object.HLCOf(300) {
		t.Errorf("library %q, node %d, ceiling %d", lib, merged.id, merged.Ceiling())
	}
}

func TestIncompleteBackups(t *testing.T) {
	t.Parallel()
	all := newRing(t, 3, 2)
	must(t, all[0].Quarantine(object.Span{Lo: object.AppendSlotKey(nil, 0), Hi: object.AppendSlotKey(nil, object.SlotCount)}))
	members := backUp(all...)
	if c, err := Survey(members[1:]); err != nil || c.Majority || len(c.Warnings) != 1 {
		t.Errorf("one of two replicas: %+v, %v", c, err)
	}
	refused := func(want string, members ...Member) {
		t.Helper()
		if _, err := run(t, Job{Members: members}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
	refused("has no copy of", members[1])
	refused("damaged on all their replicas", members[:2]...)
	older := *members[2].Manifest
	older.Name = "sunday"
	refused("not two members of one backup", members[1], Member{Manifest: &older})
	must(t, os.WriteFile(filepath.Join(backup.Rows(backup.Where(all[1].dir, "monday")), members[1].Manifest.Files[0].Name), []byte("x"), 0o600))
	refused("is damaged", members[1:]...)
}

func TestOnlyAFewTablesAreOnTheDisk(t *testing.T) {
	t.Parallel()
	const tables = 16
	r, random := open(t, t.TempDir()), rand.NewChaCha8([32]byte{})
	row := object.KeyRow{Value: object.Value{Stamp: object.Stamp{HLC: 1, Node: 1, Inc: 1}, Kind: object.ValueBytes, Bytes: make([]byte, 32<<10)}}
	_, _ = random.Read(row.Value.Bytes)
	ingester := engine.NewIngester(r.Store)
	for p := range object.Slot(tables) {
		table, err := ingester.NewTable()
		must(t, err)
		must(t, table.Add(rowKey(nil, p*partitionSlots, "k"), row.AppendRow(nil)))
		must(t, table.Finish())
		must(t, table.Ingest())
		table.Close()
	}
	m, fetched, most := backUp(r)[0], 0, 0
	counted := Member{m.Manifest, func(ctx context.Context, f backup.File, path string) error {
		if strings.HasSuffix(f.Name, ".sst") && f.Bytes > int64(len(row.Value.Bytes)) {
			present, _ := filepath.Glob(filepath.Join(filepath.Dir(path), "*.fetched"))
			fetched, most = fetched+1, max(most, len(present)+1)
		}
		return m.Fetch(ctx, f, path)
	}}
	_, err := run(t, Job{Members: []Member{counted}, PartitionSlots: partitionSlots, Wants: func(p ring.Partition) bool { return p%2 == 0 }})
	if err != nil || fetched != tables/2 || most > tables/4 {
		t.Errorf("%d of %d tables were fetched, and %d were present at once: %v", fetched, tables, most, err)
	}
}
