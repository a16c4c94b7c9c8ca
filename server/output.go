package server

import (
	"errors"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/quota"
)

// directBulk is the length from which a string is written directly, without a copy in the buffer.
const directBulk = 64 << 10

// replyWriter encodes and writes what one client receives, and keeps replies and pushes apart. Only the connection's goroutine uses
// it, except for box.
type replyWriter struct {
	conn     *conn.Conn
	buf      []byte     // encoded replies that are not written yet
	proto    int        // 2 or 3
	closing  bool       // close the connection once the replies so far are written
	broken   bool       // writing has failed or must stop: nothing more is sent
	gone     bool       // the client has closed the connection without its replies; see session.dropIfAbandoned
	own      []byte     // the small buffer, while buf is one from the pool
	pool     *sync.Pool // of large empty buffers (*[]byte), shared by all sessions
	memory   *quota.Account
	settings *atomic.Pointer[Settings]
	box      push.Outbox
	// announcing are the changes of subscriptions that other nodes may not know yet. Nothing is written before they do, and only commands that
	// subscribe or unsubscribe may run. So the changes of a pipeline share one round trip.
	announcing []*pubsub.Told
	// leaving is the hub, while the client has departures that wait for announcing. buf then has only their replies.
	leaving *push.Hub
	// published is executor.Executor.Published. Nothing is written before it is confirmed, so a pipeline waits once.
	published *pubsub.Delivery
}

// awaitSubscriptions waits for the other nodes. It then ends the client's departures, and writes their last messages ahead of the buffer.
func (w *replyWriter) awaitSubscriptions() {
	for _, announcement := range w.announcing {
		announcement.Wait()
	}
	w.announcing = nil
	if hub := w.leaving; hub != nil {
		w.leaving = nil
		hub.EndDepartures(&w.box)
		w.box.Drain(w.write)
	}
}

// depart follows the announcement that the client has left subscriptions. The next reply follows their last messages. REQUIRES: w.box.Held.
func (w *replyWriter) depart(hub *push.Hub, announcement *pubsub.Told) {
	if w.leaving == nil && !announcement.Pending() {
		hub.EndDepartures(&w.box)
		w.writePushes()
		return
	}
	if w.leaving == nil {
		w.flush()
	}
	w.announcing, w.leaving = append(w.announcing, announcement), hub
}

// endDepartures is awaitSubscriptions, if the client has departures.
func (w *replyWriter) endDepartures() {
	if w.leaving != nil {
		w.awaitSubscriptions()
	}
}

// abort ends the connection without sending anything more.
func (w *replyWriter) abort() { w.closing, w.broken = true, true }

// checkClient stops the replies if the connection was closed during a wait. It is not for every command: as in Redis, a client may send
// commands and close at once.
func (w *replyWriter) checkClient() {
	switch {
	case w.conn.Ended():
		w.abort()
	case w.conn.PeerClosed():
		w.gone, w.broken = true, true
	}
}

// emit encodes a reply into the buffer, and writes the buffer whenever it is long. So the replies of a large batch
// do not pile up here: the write waits for the client, or the connection queues the bytes within its limits.
func (w *replyWriter) emit(v *resp.Value) {
	if len(v.Str) >= directBulk || len(v.Elems) > 0 {
		if size := executor.ReplySize(v); size >= directBulk {
			if int64(size) > w.settings.Load().OutputBufferLimit {
				w.overrun()
				return
			}
			w.emitWhole(v)
			return
		}
	}
	if out := w.buf; len(out)+len(v.Str) > keptBytes/2 && cap(out) <= keptBytes {
		w.borrowBuffer()
	}
	w.buf = v.AppendTo(w.buf, w.proto)
	if len(w.buf) >= writeAt {
		w.flush()
	}
}

// borrowBuffer goes on in a large buffer that another batch has left, if there is one. To grow a new one costs more than to fill it.
func (w *replyWriter) borrowBuffer() {
	if b, ok := w.pool.Get().(*[]byte); ok {
		w.buf, w.own = append(*b, w.buf...), w.buf[:0]
	}
}

// returnBuffer leaves a large buffer to other sessions. REQUIRES: it is written.
func (w *replyWriter) returnBuffer() {
	if cap(w.buf) <= keptBytes {
		return
	}
	if cap(w.buf) <= 2*writeAt {
		w.pool.Put(new(w.buf[:0]))
	}
	w.buf, w.own = w.own, nil
}

// emitWhole writes a reply that takes several writes. No push comes between them.
func (w *replyWriter) emitWhole(v *resp.Value) {
	if w.box.Hold() {
		defer w.box.Release()
		defer w.flush()
	}
	w.emitLarge(v)
}

func (w *replyWriter) emitLarge(v *resp.Value) {
	switch {
	case v.Kind == resp.KindBulk && len(v.Str) >= directBulk:
		out := append(w.buf, '$')
		out = strconv.AppendInt(out, int64(len(v.Str)), 10)
		w.buf = append(out, '\r', '\n')
		w.flush()
		w.write(unsafe.Slice(unsafe.StringData(v.Str), len(v.Str)))
		w.buf = append(w.buf, '\r', '\n')
	case v.Kind == resp.KindVersioned:
		w.emitLarge(&v.Elems[w.proto-2])
	case len(v.Elems) > 0:
		w.buf = resp.AppendAggregate(w.buf, v.Kind, len(v.Elems), w.proto)
		for i := range v.Elems {
			if v.Kind.Nests(w.proto) && i%2 == 0 {
				w.buf = append(w.buf, "*2\r\n"...)
			}
			w.emitLarge(&v.Elems[i])
		}
	default:
		w.buf = v.AppendTo(w.buf, w.proto)
		if len(w.buf) >= writeAt {
			w.flush()
		}
	}
}

// flush writes the buffer.
func (w *replyWriter) flush() {
	if len(w.buf) > 0 {
		w.write(w.buf)
		w.buf = w.buf[:0]
	}
}

// write sends bytes to the client. After a failure the session sends nothing more.
func (w *replyWriter) write(b []byte) {
	if w.broken {
		return
	}
	if w.announcing != nil {
		w.awaitSubscriptions()
	}
	if w.published.Pending() {
		w.published.Await()
	}
	if w.box.Hold() {
		defer w.box.Release()
	}
	if cap(w.buf) > keptBytes {
		w.memory.Set(quota.Output, int64(cap(w.buf)))
		defer w.memory.Set(quota.Output, 0)
	}
	if _, err := w.conn.Write(b); err != nil {
		w.checkClient()
		if !w.gone {
			w.abort()
		}
	}
}

// overrun disconnects a client whose reply exceeds the output limit. Nothing of the reply is sent, since the client could not tell
// a part of it from other replies.
func (w *replyWriter) overrun() {
	w.conn.RecordClose(conn.OutputLimit, "reply over client-output-buffer-limit")
	w.flush()
	w.abort()
}

// emitPushes moves the queued pushes into the buffer, so they leave in one write with the replies around them. REQUIRES: w.box.Held.
func (w *replyWriter) emitPushes() {
	if w.box.QueuedBytes() == 0 {
		return
	}
	w.endDepartures()
	w.box.Drain(func(b []byte) {
		if len(w.buf)+len(b) < writeAt {
			w.buf = append(w.buf, b...)
		} else {
			w.flush()
			w.write(b)
		}
	})
}

// writePushes writes the buffered replies and then the queued pushes, if there are any. REQUIRES: w.box.Held.
func (w *replyWriter) writePushes() {
	if w.box.QueuedBytes() > 0 {
		w.flush()
		w.box.Drain(w.write)
	}
}

// endBatch writes the pushes that have come during a batch, and releases the write lock. The dispatcher alone might never get it while a client sends
// one batch after the other.
func (w *replyWriter) endBatch() {
	if w.box.IsOpen() {
		w.box.Hold()
		w.writePushes()
		w.box.Release()
	}
}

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
// client-output-buffer-limit does not apply. Between two pieces, of writeAt bytes, nothing is held but the call's snapshot of the store.
func (w *longWriter) stream(all *cluster.Elements, l *command.Long) error {
	start, flushed := len(w.out.buf), false
	n := l.Count
	if l.Names && l.Values {
		n *= 2
	}
	w.out.buf = resp.AppendAggregate(w.out.buf, l.As, n, w.out.proto)
	left := l.Count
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
		if w.out.broken {
			break
		}
	}
	return nil
}

// sendSorted sends the elements of a long collection in an order of the operation's. All are in memory by then. After an error nothing was sent.
func (w *longWriter) sendSorted(all *cluster.Elements, l *command.Long) error {
	began := w.clock.Now()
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
		if w.out.broken {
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
