package readahead

import (
	"bytes"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// blockedDisk has the keys whose names contain "cold". Their reads end when open is closed.
type blockedDisk struct {
	open   chan struct{}
	misses int64
	heads  func(key []byte) (object.KeyRow, int) // nil: no key has a head
}

func (d *blockedDisk) Misses() int64       { return d.misses }
func (*blockedDisk) Fetch(key []byte) bool { return bytes.Contains(key, []byte("cold")) }
func (*blockedDisk) WatchScan(scan func()) { scan() }

func (*blockedDisk) WaitsForTier() bool { return false }

func (d *blockedDisk) PackedHead(key []byte) (object.KeyRow, int) {
	if d.heads == nil {
		return object.KeyRow{}, 0
	}
	return d.heads(key)
}

func (d *blockedDisk) Warm(key []byte) bool {
	if d.Fetch(key) {
		<-d.open
	}
	return d.Fetch(key)
}

func write(names ...string) *wire.Write {
	m := new(wire.Write)
	for _, name := range names {
		m.Rows = append(m.Rows, wire.Row{Ref: object.KeyRef{Name: []byte(name)}})
	}
	return m
}

func TestMessagesOfAKeyKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &blockedDisk{open: make(chan struct{})}
		var running sync.WaitGroup
		var got []wire.Message
		p := NewPool(New(disk, object.Secret{}), 64, &running, func(_ object.NodeID, m wire.Message) { got = append(got, m) })
		commit := write("b")
		commit.Commit = new(wire.Commit)
		chain := []wire.Message{write("a", "cold", "a"), write("a", "b"), &wire.ReadReply{Rows: write("b").Rows}, commit, new(wire.Accept)}
		for i, m := range chain {
			if !p.Take(2, m, nil, i == 1) {
				t.Errorf("message %d overtakes", i)
			}
		}
		synctest.Wait()
		if len(got) > 0 || p.Take(2, write("c"), nil, false) {
			t.Errorf("%d messages were delivered early, or another key waits", len(got))
		}
		close(disk.open)
		running.Wait()
		if !slices.Equal(got, chain) || len(p.last) > 0 || p.bytes.Load() != 0 {
			t.Errorf("delivered %v; %d order keys and %d bytes are left", got, len(p.last), p.bytes.Load())
		}
	})
}

func TestFullPoolOrHungDiskStopsTheReader(t *testing.T) {
	const limit = maxPoolBytes / minMessageBytes
	for pause, want := range map[time.Duration]int64{0: limit, 2 * hungAfter: 1} {
		synctest.Test(t, func(t *testing.T) {
			disk := &blockedDisk{open: make(chan struct{})}
			var running sync.WaitGroup
			var taken, delivered atomic.Int64
			p := NewPool(New(disk, object.Secret{}), 64, &running, func(object.NodeID, wire.Message) { delivered.Add(1) })
			running.Go(func() {
				for i := range int(want) + 10 {
					p.Take(2, write("cold"+strconv.Itoa(i)), nil, false)
					taken.Add(1)
					<-time.After(pause)
				}
			})
			<-time.After(time.Minute)
			if taken.Load() != want {
				t.Errorf("%d messages wait, want %d", taken.Load(), want)
			}
			close(disk.open)
			running.Wait()
			if delivered.Load() != want+10 {
				t.Errorf("%d of %d messages were delivered", delivered.Load(), want+10)
			}
		})
	}
}

// hangingTier has rows whose scans wait until it is closed.
type hangingTier struct {
	object.Rows
	open chan struct{}
}

func (h hangingTier) Scan(_, _ []byte, _ func(key, row []byte) bool) error {
	<-h.open
	return object.ErrUnreachable
}

func TestHangingTierDoesNotStopTheReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &blockedDisk{open: make(chan struct{})}
		w := New(disk, object.Secret{})
		w.UseTier(hangingTier{open: disk.open}, nil)
		var running sync.WaitGroup
		var delivered atomic.Int64
		p := NewPool(w, 64, &running, func(object.NodeID, wire.Message) { delivered.Add(1) })
		for _, m := range []wire.Message{&wire.Fetch{From: []byte("a"), To: []byte("b")}, write("cold")} {
			taken := p.Active() && p.Take(2, m, nil, false)
			<-time.After(5 * hungAfter)
			if !taken || delivered.Load() != 0 {
				t.Errorf("a %T does not wait for its rows", m)
			}
		}
		close(disk.open)
		running.Wait()
	})
}

func TestWarmingEndsWithoutMisses(t *testing.T) { synctest.Test(t, testWarmingEndsWithoutMisses) }

func testWarmingEndsWithoutMisses(t *testing.T) {
	disk := &blockedDisk{open: make(chan struct{})}
	close(disk.open)
	w := New(disk, object.Secret{})
	coldAfter := func(name string) bool {
		for i := 0; i < 2*coolAfter && w.Cold(); i++ {
			r := w.Rows()
			r.Add(0, object.KeyRef{Name: []byte(name)}, nil)
			w.Wait(r)
		}
		return w.Cold()
	}
	if w.Cold() {
		t.Error("cold before any miss")
	}
	disk.misses++
	if !coldAfter("cold") || coldAfter("hot") {
		t.Error("the node must stay cold exactly while reads wait")
	}
}

// expiringHead is the head of a collection that expires at 1000 ms.
func expiringHead([]byte) (head object.KeyRow, packBytes int) {
	written := object.Stamp{HLC: object.HLCOf(1), Node: 1, Inc: 1}
	return object.KeyRow{HasElements: true, Expiry: object.Expiry{At: 1000, Stamp: written}, Summaries: []object.Summary{{Latest: written}}}, 500
}

func readAt(millis int64) *wire.Read {
	return &wire.Read{Header: wire.Header{HLC: object.HLCOf(millis)}, Keys: []wire.KeyRead{{Ref: object.KeyRef{Name: []byte("cold")}}}}
}

func clearAt(tombstone object.Stamp) *wire.Write {
	m, row := write("cold"), object.KeyRow{Tombstone: tombstone}
	m.Rows[0].Bytes = row.AppendRow(nil)
	return m
}

func TestRowIsFetchedUnlessItsHeadSuffices(t *testing.T) {
	var expired object.KeyState
	expired.Row, _ = expiringHead(nil)
	expired.Look(object.HLCOf(1001))
	removal, persist := clearAt(expired.Clear), clearAt(expired.Row.Expiry.Stamp)
	for name, c := range map[string]struct {
		message wire.Message
		waits   bool
	}{
		"read before the expiry": {readAt(1000), true},
		"read of the sweep":      {readAt(1001), false},
		"older tombstone":        {persist, true},
		"write of the sweep":     {removal, false},
		"entries of the sweep":   {&wire.Accept{Entries: []*wire.Entry{{Rows: removal.Rows}, {Rows: removal.Rows}}}, false},
		"mixed entries":          {&wire.Accept{Entries: []*wire.Entry{{Rows: removal.Rows}, {Rows: persist.Rows}}}, true},
	} {
		for _, busy := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				disk := &blockedDisk{open: make(chan struct{})}
				w := New(disk, object.Secret{})
				w.UseTier(hangingTier{}, nil)
				disk.heads = expiringHead
				var running sync.WaitGroup
				var delivered atomic.Bool
				taken := NewPool(w, 64, &running, func(object.NodeID, wire.Message) { delivered.Store(true) }).Take(2, c.message, nil, busy)
				synctest.Wait()
				if waits := taken && !delivered.Load(); waits != c.waits {
					t.Errorf("%s, busy store %t: waits is %t", name, busy, waits)
				}
				close(disk.open)
				running.Wait()
			})
		}
	}
}

func TestTakeAsksNoBusyStoreForHeads(t *testing.T) {
	synctest.Test(t, func(*testing.T) {
		disk := &blockedDisk{open: make(chan struct{})}
		w := New(disk, object.Secret{})
		w.UseTier(hangingTier{}, nil)
		disk.heads = func(key []byte) (object.KeyRow, int) {
			<-disk.open // a deadlock, if Take is the caller
			return expiringHead(key)
		}
		var running sync.WaitGroup
		p := NewPool(w, 64, &running, func(object.NodeID, wire.Message) {})
		p.Take(2, readAt(1001), nil, true)
		p.Take(2, clearAt(object.Stamp{HLC: 1, Node: 1, Inc: 1}), nil, true)
		close(disk.open)
		running.Wait()
	})
}
