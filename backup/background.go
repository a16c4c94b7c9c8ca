package backup

import (
	"context"
	"io"
	"os"

	"golang.org/x/time/rate"
)

// background is engine.Store.Background; nil if no store serves commands.
type background func() (yield func())

// open opens a local file as a reader that yields.
func (b background) open(name string) (io.ReadCloser, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	return b.reader(f), nil
}

// reader makes r yield before each read. That also paces the hashing, encryption and upload of its bytes.
func (b background) reader(r io.ReadCloser) io.ReadCloser {
	if b == nil {
		return r
	}
	return yieldingReader{r, b()}
}

// yieldBytes is the most that is read between two yields.
const yieldBytes = 64 << 10

type yieldingReader struct {
	io.ReadCloser
	yield func()
}

func (r yieldingReader) Read(p []byte) (int, error) {
	r.yield()
	return r.ReadCloser.Read(p[:min(len(p), yieldBytes)])
}

// Limiter keeps the reads of a backup to a rate. It starts without credit, and saves up at most 1 MiB while nothing is read.
// The zero Limiter is ready, and is safe for concurrent use.
type Limiter struct{ bucket rate.Limiter }

// Wait returns when n more bytes keep to the rate, which may change between calls; 0 is no limit. REQUIRES: n is at most 1 MiB.
func (l *Limiter) Wait(ctx context.Context, n int, bytesPerSecond int64) error {
	if bytesPerSecond <= 0 {
		return ctx.Err()
	}
	l.bucket.SetLimit(rate.Limit(bytesPerSecond))
	l.bucket.SetBurst(chunk)
	return l.bucket.WaitN(ctx, n)
}
