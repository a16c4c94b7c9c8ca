package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/migrate/endpoint"
)

const segmentBytes = 16 << 20

// mostSnapshots limits the tries of a Download, because the source forks for each.
const mostSnapshots = 3

// ErrBehind means that the source's backlog has dropped a part of the stream that this replica lacks. Only a new snapshot helps.
var ErrBehind = errors.New("the source's backlog no longer has the changes that the import lacks")

// ErrOtherHistory means that the source does not continue the stream that this replica has: it has restarted, or it is another server.
var ErrOtherHistory = errors.New("the source has a new replication id, so it has restarted, or it is another server")

// Replica is the copy of one source's snapshot and stream.
type Replica struct {
	dir    string
	source endpoint.Endpoint
	link   *link // from Download, for Receive
	spool  *Spool

	snapshotAt int64
	id         atomic.Pointer[string]
	// Downloaded counts the bytes of the snapshot so far.
	Downloaded atomic.Int64
	// Trouble is why the link to the source is down; nil while it is up.
	Trouble atomic.Pointer[error]
}

// New returns the replica in a directory. The caller calls Resume or Download, and Close at the end.
func New(dir string, source endpoint.Endpoint) *Replica { return &Replica{dir: dir, source: source} }

// HistoryPath returns the file that exists once a directory has a whole snapshot.
func HistoryPath(dir string) string { return filepath.Join(dir, "history.json") }

// SnapshotPath returns the file of the snapshot. The caller deletes the file when it has loaded it.
func (r *Replica) SnapshotPath() string { return filepath.Join(r.dir, "snapshot.rdb") }

// Resume opens what an earlier run has received, and reports whether there is any. The stream is needed from the given offset on;
// 0 stands for that of the snapshot.
func (r *Replica) Resume(from int64) (found bool, err error) {
	var h history
	if found, err = disk.ReadJSON(HistoryPath(r.dir), &h); !found {
		return false, err
	}
	return true, r.open(h, max(from, h.Offset))
}

func (r *Replica) open(h history, from int64) (err error) {
	r.snapshotAt = h.Offset
	r.id.Store(&h.ID)
	r.spool, err = openSpool(r.dir, from, segmentBytes)
	return err
}

// Download empties the directory, and fetches a new snapshot into it.
func (r *Replica) Download(ctx context.Context) error {
	// The history goes first, so that a crash never leaves it without the other files.
	if err := errors.Join(os.RemoveAll(HistoryPath(r.dir)), os.RemoveAll(r.dir), os.MkdirAll(r.dir, 0o700)); err != nil {
		return err
	}
	snapshots := 0
	err := endpoint.Retry(ctx, func() (err error) {
		if r.link, err = connect(ctx, r.source, history{}); err != nil {
			return err
		}
		if err = r.saveSnapshot(ctx); err != nil {
			r.link.close()
		}
		snapshots++
		if snapshots == mostSnapshots && endpoint.Transient(err) && ctx.Err() == nil {
			return fmt.Errorf("%d snapshots of the source broke off, the last with %q\n"+ // not wrapped, so that it ends the tries
				"see the source's log for the cause, or add --scan to copy without a snapshot", snapshots, err.Error())
		}
		return err
	})
	if err != nil {
		return err
	}
	if err := disk.WriteJSON(HistoryPath(r.dir), r.link.at); err != nil {
		return err
	}
	return r.open(r.link.at, r.link.at.Offset)
}

func (r *Replica) saveSnapshot(ctx context.Context) error {
	defer r.link.closeWith(ctx)()
	file, err := os.OpenFile(r.SnapshotPath(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	r.Downloaded.Store(0)
	err = r.link.copySnapshot(io.MultiWriter(file, counter{&r.Downloaded}))
	return errors.Join(err, file.Sync(), file.Close())
}

type counter struct{ bytes *atomic.Int64 }

func (c counter) Write(p []byte) (int, error) {
	c.bytes.Add(int64(len(p)))
	return len(p), nil
}

// SnapshotOffset returns the offset of the stream at which the snapshot was taken.
func (r *Replica) SnapshotOffset() int64 { return r.snapshotAt }

// ID returns the source's replication id, which changes at a failover.
func (r *Replica) ID() string { return *r.id.Load() }

// Spool returns the received stream.
func (r *Replica) Spool() *Spool { return r.spool }

// Reconnect asks the source to continue the stream. It returns ErrBehind or ErrOtherHistory if the source cannot.
func (r *Replica) Reconnect(ctx context.Context) error {
	end, _ := r.spool.End()
	l, err := connect(ctx, r.source, history{r.ID(), end})
	switch {
	case err != nil:
		return err
	case l.full && l.at.ID == r.ID():
		l.close()
		return ErrBehind
	case l.full:
		l.close()
		return ErrOtherHistory
	}
	r.link = l
	r.id.Store(&l.at.ID)
	return disk.WriteJSON(HistoryPath(r.dir), history{l.at.ID, r.snapshotAt})
}

// Receive writes the stream to the spool until the context ends, and reconnects for as long as it takes. It reports the offset that
// applied returns to the source, so that WAIT never counts a write that the target lacks.
//
// REQUIRES: Download or Reconnect has succeeded.
func (r *Replica) Receive(ctx context.Context, applied func() int64) error {
	pauses := backoff.Doubling[time.Duration]{First: 50 * time.Millisecond, Longest: time.Second}
	for {
		err := r.receiveOnce(ctx, applied)
		for pause := pauses.First; err != nil; pause = pauses.Next(pause) {
			if ctx.Err() != nil {
				return ctx.Err()
			} else if !endpoint.Transient(err) {
				return err
			}
			trouble := err
			r.Trouble.Store(&trouble)
			_ = stdx.Sleep(ctx, pause)
			err = r.Reconnect(ctx)
		}
		r.Trouble.Store(nil)
	}
}

// receiveOnce returns why the link has ended.
func (r *Replica) receiveOnce(ctx context.Context, applied func() int64) error {
	ctx, cancel := context.WithCancel(ctx)
	var acking sync.WaitGroup
	defer acking.Wait()
	defer cancel()
	l := r.link
	l.closeWith(ctx)
	acking.Go(func() { acknowledge(ctx, l, applied) })
	if _, err := io.Copy(r.spool, struct{ io.Reader }{l.in}); err != nil {
		return err
	}
	return fmt.Errorf("the source closed the connection: %w", io.EOF)
}

// acknowledge tells the source that the replica is alive. A source that sent its snapshot with a mark starts the stream only then.
func acknowledge(ctx context.Context, l *link, applied func() int64) {
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for l.send("REPLCONF", "ACK", strconv.FormatInt(applied(), 10)) == nil { // the reader reports a broken link
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Close closes the link and the spool.
func (r *Replica) Close() {
	if r.link != nil {
		r.link.close()
	}
	if r.spool != nil {
		_ = r.spool.file.Close() // bytes that are lost are received again
	}
}
