package warm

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
	"github.com/rondokv/rondo/engine/object"
)

// blockedDisk has the keys whose names contain "cold". Their reads end when open is closed.
type blockedDisk struct {
	open   chan struct{}
	misses int64
}

func (d *blockedDisk) Misses() int64       { return d.misses }
func (*blockedDisk) Fetch(key []byte) bool { return bytes.Contains(key, []byte("cold")) }
func (*blockedDisk) WatchScan(scan func()) { scan() }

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
		p := NewPool(New(disk, object.Secret{}), &running, func(_ object.NodeID, m wire.Message) { got = append(got, m) })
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
			t.Errorf("delivered %v; %d lanes and %d bytes are left", got, len(p.last), p.bytes.Load())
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
			p := NewPool(New(disk, object.Secret{}), &running, func(object.NodeID, wire.Message) { delivered.Add(1) })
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
		p := NewPool(w, &running, func(object.NodeID, wire.Message) { delivered.Add(1) })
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

func TestWarmingEndsWithoutMisses(t *testing.T) {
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
