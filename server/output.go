package server

import (
	"strconv"
	"unsafe"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/conn"
)

// directBulk is the length from which a string is written directly, without a copy in the session's buffer.
const directBulk = 64 << 10

// emit encodes a reply into the session's buffer, and writes the buffer whenever it is long. So the replies of a large batch
// never pile up: while the client does not read, the write blocks and no further command runs.
func (s *session) emit(v *resp.Value) {
	if len(v.Str) >= directBulk || len(v.Elems) > 0 {
		if size := weight(v); size >= directBulk {
			if int64(size) > s.srv.live.Load().OutputBufferLimit {
				s.overrun()
				return
			}
			s.emitWhole(v)
			return
		}
	}
	if out := s.pipe.out; len(out)+len(v.Str) > keptBytes/2 && cap(out) <= keptBytes {
		s.borrowBuffer()
	}
	s.pipe.out = v.AppendTo(s.pipe.out, s.proto)
	if len(s.pipe.out) >= writeAt {
		s.flush()
	}
}

// borrowBuffer goes on in a large buffer that another batch has left, if there is one. To grow a new one costs more than to fill it.
func (s *session) borrowBuffer() {
	if b, ok := s.srv.replyBuffers.Get().(*[]byte); ok {
		s.pipe.out, s.pipe.ownOut = append(*b, s.pipe.out...), s.pipe.out[:0]
	}
}

// returnBuffer leaves a large buffer to other sessions. REQUIRES: it is written.
func (s *session) returnBuffer() {
	p := &s.pipe
	if cap(p.out) <= keptBytes {
		return
	}
	if cap(p.out) <= 2*writeAt {
		s.srv.replyBuffers.Put(new(p.out[:0]))
	}
	p.out, p.ownOut = p.ownOut, nil
}

// emitWhole writes a reply that takes several writes. No push comes between them.
func (s *session) emitWhole(v *resp.Value) {
	if s.hold() {
		defer s.letGo()
		defer s.flush()
	}
	s.emitLarge(v)
}

func (s *session) emitLarge(v *resp.Value) {
	switch {
	case v.Kind == resp.KindBulk && len(v.Str) >= directBulk:
		out := append(s.pipe.out, '$')
		out = strconv.AppendInt(out, int64(len(v.Str)), 10)
		s.pipe.out = append(out, '\r', '\n')
		s.flush()
		s.write(unsafe.Slice(unsafe.StringData(v.Str), len(v.Str)))
		s.pipe.out = append(s.pipe.out, '\r', '\n')
	case len(v.Elems) > 0:
		s.pipe.out = appendAggregate(s.pipe.out, v.Kind, len(v.Elems), s.proto)
		for i := range v.Elems {
			if v.Kind == resp.KindPairs && s.proto == 3 && i%2 == 0 {
				s.pipe.out = append(s.pipe.out, "*2\r\n"...)
			}
			s.emitLarge(&v.Elems[i])
		}
	default:
		s.pipe.out = v.AppendTo(s.pipe.out, s.proto)
		if len(s.pipe.out) >= writeAt {
			s.flush()
		}
	}
}

// appendAggregate appends the header of an aggregate of n values: its type and number of elements.
func appendAggregate(dst []byte, kind resp.Kind, n, proto int) []byte {
	mark := byte('*')
	if proto == 3 {
		switch kind {
		case resp.KindMap:
			mark, n = '%', n/2
		case resp.KindPairs:
			n /= 2
		case resp.KindSet:
			mark = '~'
		case resp.KindPush:
			mark = '>'
		}
	}
	dst = strconv.AppendInt(append(dst, mark), int64(n), 10)
	return append(dst, '\r', '\n')
}

// flush writes the buffer.
func (s *session) flush() {
	if len(s.pipe.out) > 0 {
		s.write(s.pipe.out)
		s.pipe.out = s.pipe.out[:0]
	}
}

// write sends bytes to the client. After a failure the session ends and sends nothing more.
func (s *session) write(b []byte) {
	if s.broken {
		return
	}
	if s.hold() {
		defer s.letGo()
	}
	if _, err := s.conn.Write(b); err != nil {
		s.broken, s.leaving = true, true
	}
}

// overrun disconnects a client whose reply exceeds the output limit. Nothing of the reply is sent, since the client could not tell
// a part of it from other replies.
func (s *session) overrun() {
	s.conn.RecordClose(conn.OutputLimit, "reply over client-output-buffer-limit")
	s.flush()
	s.broken, s.leaving = true, true
}
