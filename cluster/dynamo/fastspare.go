package dynamo

// spares keeps the records of ended fast operations. Fresh memory is never in the processor's caches, and must be collected later.
type spares[T any] []*T

const (
	// maxSpares is about how many operations of one kind a busy link brings at once.
	maxSpares = 256
	// messageBytes is more than a message of the fast path takes beside its key, row, body and reply.
	messageBytes = 512
)

func (s *spares[T]) take() *T {
	last := len(*s) - 1
	if last < 0 {
		return new(T)
	}
	spare := (*s)[last]
	(*s)[last], *s = nil, (*s)[:last]
	return spare
}

func (s *spares[T]) keep(spare *T) {
	if len(*s) < maxSpares {
		*s = append(*s, spare)
	}
}

// copies reports whether the driver keeps nothing of a message with so many bytes of payload.
func (f *FastPath) copies(payload int) bool { return payload+messageBytes <= f.CopiedBytes }
