package engine

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine/layout"
	"github.com/rondokv/rondo/engine/writebuffer"
	"github.com/rondokv/rondo/test/testseed"
)

func registerKey(n int) []byte {
	return []byte{object.SpaceState, object.StateRegister, byte(n >> 8), byte(n)}
}

func wantRegisters(t *testing.T, s *Store, want ...[]byte) {
	t.Helper()
	for n := range want {
		if got, err := s.Get(nil, registerKey(n)); err != nil || !bytes.Equal(got, want[n]) {
			t.Fatalf("register %d: got %.8x (%d bytes), error %v; want %.8x (%d bytes)", n, got, len(got), err, want[n], len(want[n]))
		}
	}
}

func vote(t *testing.T, s *Store, ws ...object.Write) {
	t.Helper()
	c, err := s.Apply(ws)
	noError(t, err)
	noError(t, c.Harden().Wait())
}

// cutPower closes a store, and opens what a power cut just before would have left.
func cutPower(t *testing.T, s *Store, fs *vfs.MemFS) (*Store, *vfs.MemFS) {
	t.Helper()
	s.fs.RemoveUnneeded()
	left := fs.CrashClone(vfs.CrashCloneCfg{})
	noError(t, s.Close())
	return mustOpen(t, "/data", small(Options{Durability: No, FS: left})), left
}

func TestRegistersAgainstTwin(t *testing.T) {
	t.Parallel()
	r := rand.New(rand.NewPCG(testseed.First()+1, 2))
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "/data", small(Options{Durability: No, FS: fs}))
	want := make([][]byte, 6)
	for step := range testseed.Size(600, 120) {
		n, row := r.IntN(len(want)), testRow(20+r.IntN(3000), byte(step))
		write := func(row []byte, more ...object.Write) {
			want[n] = row
			vote(t, s, append(more, object.Write{Key: registerKey(n), Row: row})...)
		}
		switch r.IntN(24) {
		case 0, 1:
			write(nil)
		case 2:
			write(testRow(longRow+100, byte(step)))
		case 3:
			write(row, object.Write{Key: savedKey("unbuffered"), Row: row})
		case 4:
			write(row, object.Write{Key: dataKey(0, 1), Row: row}) // keeps old logs
		case 5:
			clear(want[:n])
			write(row, object.Write{Key: registerKey(0)[:2], End: registerKey(n)})
		case 6:
			noError(t, s.flush(layout.StripeSet(1+r.IntN(2))))
		case 7:
			noError(t, s.buffer.FlushMemTable(nil))
		case 8:
			noError(t, s.Close())
			s = mustOpen(t, "/data", small(Options{Durability: No, FS: fs}))
		case 9, 10, 11:
			s, fs = cutPower(t, s, fs)
		default:
			write(row)
		}
		wantRegisters(t, s, want...)
	}
	noError(t, s.Close())
}

// A vote between the drain and the flush is only in the log that the flush closes.
func TestRegistersKeepTheirLog(t *testing.T) {
	s := mustOpen(t, "/data", small(Options{FS: vfs.NewMem()}))
	log := s.fs.CurrentLog()
	vote(t, s, object.Write{Key: registerKey(0), Row: testRow(20, 1)})
	noError(t, s.buffer.FlushMemTable(nil))
	if first := s.buffer.FirstNeeded(); first != log {
		t.Errorf("the first needed log is %d, want %d", first, log)
	}
	noError(t, s.flush(1))
	if first := s.buffer.FirstNeeded(); first != s.fs.CurrentLog() {
		t.Errorf("log %d is needed after a flush of the registers", first)
	}
	noError(t, s.Close())
}

func TestWhenPebbleGetsRegisters(t *testing.T) {
	s := mustOpen(t, "/data", small(Options{FS: vfs.NewMem()}))
	row := testRow(1000, 2)
	check := func(when string, want []byte) {
		t.Helper()
		if got, err := s.find(nil, registerKey(0), true); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: Pebble has %.8x, error %v; want %.8x", when, got, err, want)
		}
	}
	many := s.buffer.Size() / writebuffer.RegisterShare / len(row)
	for range 2 * many {
		vote(t, s, object.Write{Key: registerKey(0), Row: row})
	}
	check("after many versions", nil)
	for n := range many {
		vote(t, s, object.Write{Key: registerKey(1 + n), Row: row})
	}
	check("after many rows", row)
	noError(t, s.Close())
}

func TestCopyHasBufferedRegisters(t *testing.T) {
	o := small(Options{FS: vfs.NewMem()})
	s, row := mustOpen(t, "/data", o), testRow(20, 1)
	vote(t, s, object.Write{Key: registerKey(0), Row: row})
	noError(t, s.buffer.FlushMemTable(nil))
	_, err := s.Copy(RowsPath("/copy"))
	noError(t, err)
	noError(t, s.Close())
	noError(t, Adopt("/copy", Adoption{Node: 2, Change: func(s *Store) error {
		wantRegisters(t, s, row)
		return nil
	}}, o))
}

// A row of a register waits in a buffer, and yet every reader sees it at once.
func TestPendingRegisterRows(t *testing.T) {
	fs := vfs.NewCrashableMem()
	s := mustOpen(t, "/data", small(Options{Durability: Always, FS: fs}))
	key := []byte{object.SpaceState, object.StateRegister, 0, 16}
	get := func() ([]byte, error) { return s.Get(nil, key) }
	scan := func() (got []byte, err error) {
		err = s.Scan(key, append(bytes.Clone(key), 0), func(_, row []byte) bool {
			got = bytes.Clone(row)
			return true
		})
		return got, err
	}
	var commit object.Commit
	afterCrash := func() ([]byte, error) {
		if err := commit.Wait(); err != nil {
			return nil, err
		}
		left := mustOpen(t, "/data", small(Options{Durability: Always, FS: fs.CrashClone(vfs.CrashCloneCfg{})}))
		defer func() { _ = left.Close() }() // it was only read
		return left.Get(nil, key)
	}
	row := (&object.KeyRow{Tombstone: object.Stamp{HLC: 1, Node: 1, Inc: 1}}).AppendRow(nil)
	for i, read := range []func() ([]byte, error){get, scan, afterCrash} {
		for _, want := range [][]byte{row, nil} {
			var err error
			if commit, err = s.Apply([]object.Write{{Key: key, Row: want}}); err != nil {
				t.Fatal(err)
			}
			if got, err := read(); err != nil || !bytes.Equal(got, want) {
				t.Errorf("reader %d: got %x, error %v; want %x", i, got, err, want)
			}
		}
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
}
