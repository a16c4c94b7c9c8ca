package server

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
)

// longReply returns what describes the reply of a step, nil when it is in reply.
func (t *step) longReply() *command.Long {
	if t.reply.Kind != resp.KindNone || t.op == nil {
		return nil
	}
	if o, ok := command.Inner(t.op).(command.LongReader); ok && o.LongReply() != nil {
		return o.LongReply()
	}
	t.reply = errInternal.Value() // every operation answers: a client would wait for ever
	return nil
}

var errCount = errors.New("there are not as many elements as were counted")

// sendLong sends the reply that l describes. It leaves in t.reply what counts as the reply.
func (s *session) sendLong(t *step, l *command.Long) {
	all := t.call.Elements(l.Key, l.Kind, l.Clear, l.At)
	if l.Sorted == nil {
		s.stream(all, l)
	} else if err := s.sendSorted(all, l); err != nil {
		t.reply, _ = s.failed(err, t.kind(), t.level)
		s.out.emit(&t.reply)
	}
}

// stream sends the elements of a long collection as they are read. So the memory for them does not grow with their number, and
// client-output-buffer-limit does not apply. Between two pieces, of writeAt bytes, nothing is held but the call's snapshot of the store: for
// as long as the client reads, see dawdles.
func (s *session) stream(all *cluster.Elements, l *command.Long) {
	n := l.Count
	if l.Names && l.Values {
		n *= 2
	}
	s.out.buf = resp.AppendAggregate(s.out.buf, l.As, n, s.out.proto)
	left, began, before := l.Count, s.srv.nanos(), s.conn.BytesOut()
	show := func(name []byte, e *object.ElementRow) bool {
		if left--; left < 0 {
			return false
		}
		if l.Names {
			s.out.buf = resp.Bulk(name).AppendTo(s.out.buf, s.out.proto)
		}
		if l.Values {
			s.out.buf = resp.Bulk(e.Value).AppendTo(s.out.buf, s.out.proto)
		}
		return len(s.out.buf) < writeAt
	}
	for more := true; more; {
		var err error
		reads := s.srv.nanos()
		more, err = all.Next(show)
		s.pipe.walked += s.srv.nanos() - reads
		if err == nil && (left < 0 || !more && left > 0) {
			err = errCount
		}
		if err != nil {
			s.abandon(l.Key, err)
			return
		}
		if len(s.out.buf) >= writeAt {
			s.out.flush()
		}
		if s.out.broken || s.dawdles(began, before) {
			return
		}
	}
}

// sendSorted sends the elements of a long collection in an order of the operation's. All are in memory by then. After an error nothing was sent.
func (s *session) sendSorted(all *cluster.Elements, l *command.Long) error {
	began, before := s.srv.nanos(), s.conn.BytesOut()
	values, err := l.Sorted(all)
	s.pipe.walked += s.srv.nanos() - began
	if err != nil {
		return err
	}
	left, pairs := l.Count, l.As == resp.KindPairs
	if pairs {
		left *= 2
	}
	s.out.buf = resp.AppendAggregate(s.out.buf, l.As, left, s.out.proto)
	for v := range values {
		if left--; left < 0 {
			break
		}
		if pairs && left%2 == 1 && s.out.proto == 3 {
			s.out.buf = resp.AppendAggregate(s.out.buf, resp.KindArray, 2, s.out.proto)
		}
		s.out.buf = v.AppendTo(s.out.buf, s.out.proto)
		if len(s.out.buf) < writeAt {
			continue
		}
		if s.out.flush(); s.out.broken || s.dawdles(began, before) {
			return nil
		}
	}
	if left != 0 {
		s.abandon(l.Key, errCount)
	}
	return nil
}

// abandon disconnects a client in the middle of a reply, since there is no other way to say that the rest cannot be read.
func (s *session) abandon(key object.KeyRef, err error) {
	s.srv.log.Error("a reply was broken off", "key", string(key.Name), "db", key.DB, "client", s.addr, "error", err)
	s.conn.RecordClose(conn.BrokenReply, "its reply could not be read to the end")
	s.out.abort()
}

// dawdles disconnects a client that takes a long reply at less than minRate: the room of what is removed stays in use until it has all.
func (s *session) dawdles(began, before int64) bool {
	took, timeout := s.srv.nanos()-began, int64(s.srv.live.Load().WriteTimeout)
	if timeout <= 0 || took < timeout || s.conn.BytesOut()-before >= took/int64(time.Second)*conn.MinRate {
		return false
	}
	s.conn.RecordClose(conn.Unread, "read a long reply too slowly")
	s.out.abort()
	return true
}
