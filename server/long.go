package server

import (
	"errors"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
)

var errCount = errors.New("there are not as many elements as were counted")

// longWriter sends one reply that has all elements of a long collection.
type longWriter struct {
	out    *replyWriter
	clock  *conn.Group
	log    *slog.Logger
	walked int64 // ns that it has spent reading elements
}

// send sends the reply that l describes. After an error nothing was sent.
func (w *longWriter) send(all *cluster.Elements, l *command.Long) error {
	if l.Sorted != nil {
		return w.sendSorted(all, l)
	}
	return w.stream(all, l)
}

// stream sends the elements of a long collection as they are read. So the memory for them does not grow with their number, and
// client-output-buffer-limit does not apply. Between two pieces, of writeAt bytes, nothing is held but the call's snapshot of the store: for
// as long as the client reads, see dropIfSlow.
func (w *longWriter) stream(all *cluster.Elements, l *command.Long) error {
	start, flushed := len(w.out.buf), false
	n := l.Count
	if l.Names && l.Values {
		n *= 2
	}
	w.out.buf = resp.AppendAggregate(w.out.buf, l.As, n, w.out.proto)
	left, began, before := l.Count, w.clock.Now(), w.out.conn.BytesOut()
	show := func(name []byte, e *object.ElementRow) bool {
		if left--; left < 0 {
			return false
		}
		if l.Names {
			w.out.buf = resp.Bulk(name).AppendTo(w.out.buf, w.out.proto)
		}
		if l.Values {
			w.out.buf = resp.Bulk(e.Value).AppendTo(w.out.buf, w.out.proto)
		}
		return len(w.out.buf) < writeAt
	}
	for more := true; more; {
		var err error
		reads := w.clock.Now()
		more, err = all.Next(show)
		w.walked += w.clock.Now() - reads
		if err == nil && (left < 0 || !more && left > 0) {
			err = errCount
		}
		if errors.Is(err, object.ErrUnreachable) && !flushed {
			w.out.buf = w.out.buf[:start]
			return err
		}
		if err != nil {
			w.abandon(l.Key, err)
			break
		}
		if len(w.out.buf) >= writeAt {
			w.out.flush()
			flushed = true
		}
		if w.out.broken || w.dropIfSlow(began, before) {
			break
		}
	}
	return nil
}

// sendSorted sends the elements of a long collection in an order of the operation's. All are in memory by then. After an error nothing was sent.
func (w *longWriter) sendSorted(all *cluster.Elements, l *command.Long) error {
	began, before := w.clock.Now(), w.out.conn.BytesOut()
	values, err := l.Sorted(all)
	w.walked += w.clock.Now() - began
	if err != nil {
		return err
	}
	left, pairs := l.Count, l.As == resp.KindPairs
	if pairs {
		left *= 2
	}
	w.out.buf = resp.AppendAggregate(w.out.buf, l.As, left, w.out.proto)
	for v := range values {
		if left--; left < 0 {
			break
		}
		if pairs && left%2 == 1 && w.out.proto == 3 {
			w.out.buf = resp.AppendAggregate(w.out.buf, resp.KindArray, 2, w.out.proto)
		}
		w.out.buf = v.AppendTo(w.out.buf, w.out.proto)
		if len(w.out.buf) < writeAt {
			continue
		}
		w.out.flush()
		if w.out.broken || w.dropIfSlow(began, before) {
			return nil
		}
	}
	if left != 0 {
		w.abandon(l.Key, errCount)
	}
	return nil
}

// abandon disconnects a client in the middle of a reply, since there is no other way to say that the rest cannot be read.
func (w *longWriter) abandon(key object.KeyRef, err error) {
	w.log.Error("a reply was broken off", "key", string(key.Name), "db", key.DB, "client", w.out.conn.RemoteAddr().String(), "error", err)
	w.out.conn.RecordClose(conn.BrokenReply, "its reply could not be read to the end")
	w.out.abort()
}

// dropIfSlow disconnects a client that takes a long reply at less than conn.MinRate. Its snapshot keeps deleted rows on the disk.
func (w *longWriter) dropIfSlow(began, before int64) bool {
	took, timeout := w.clock.Now()-began, int64(w.out.settings.Load().WriteTimeout)
	if timeout <= 0 || took < timeout || w.out.conn.BytesOut()-before >= took/int64(time.Second)*conn.MinRate {
		return false
	}
	w.out.conn.RecordClose(conn.Unread, "read a long reply too slowly")
	w.out.abort()
	return true
}
