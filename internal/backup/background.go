package backup

import (
	"io"
	"os"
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
