package follow

import (
	"bufio"
	"context"
	"io"

	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/aof"
)

// The limits of a batch, which is one pipeline.
const (
	batchCommands = 1000
	batchBytes    = 1 << 20
)

// Stream is the received part of a replication stream.
type Stream interface {
	// Reader returns the bytes after an offset. At the end it waits for more, until the context ends.
	Reader(ctx context.Context, offset int64) io.Reader
	End() (offset int64, grown <-chan struct{})
}

// batcher cuts a stream into batches of changes.
type batcher struct {
	ctx     context.Context
	stream  Stream
	bytes   io.Reader
	read    int64 // the offset of bytes
	batch   []change
	batches chan<- []change
}

// readBatches sends the changes after a position, until the context ends or the stream cannot be followed.
// The changes before an error are sent first.
func readBatches(ctx context.Context, stream Stream, from Position, s selection.Selection, batches chan<- []change) error {
	b := &batcher{ctx: ctx, stream: stream, bytes: stream.Reader(ctx, from.Offset), read: from.Offset, batches: batches}
	defer b.send()
	commands := aof.NewReaderAt(bufio.NewReaderSize(b, 256<<10), from.Offset)
	for c := (change{db: from.DB, end: from.Offset}); ; {
		args, err := commands.Next()
		if err != nil {
			return err
		}
		c = change{start: c.end, end: commands.Offset(), db: c.db, args: args}
		if err := c.classify(s); err != nil {
			return err
		}
		if b.batch = append(b.batch, c); len(b.batch) == batchCommands || c.end-b.batch[0].start >= batchBytes {
			b.send()
		}
	}
}

// Read sends the batch before it waits for more of the stream.
func (b *batcher) Read(p []byte) (int, error) {
	if end, _ := b.stream.End(); end <= b.read {
		b.send()
	}
	n, err := b.bytes.Read(p)
	b.read += int64(n)
	return n, err
}

func (b *batcher) send() {
	if len(b.batch) == 0 {
		return
	}
	select {
	case b.batches <- b.batch:
	case <-b.ctx.Done():
	}
	b.batch = nil
}
