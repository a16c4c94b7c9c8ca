package dumpfile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"sync/atomic"
)

const (
	// headBytes is how much of a file is enough to recognise it.
	headBytes = 4096
	// bufferBytes is the size of the reads from a file.
	bufferBytes = 64 << 10
)

// File is one file of an Input.
type File struct {
	Name string // the path, or "standard input"
	Size int64  // as it is stored; -1 for a pipe

	kind     kind
	preamble bool // an RDB that says that it is the start of an AOF
	file     *os.File
	piped    *Content // the only reading of a pipe, until Content hands it out
}

func openFile(path string) (*File, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	f, err := newFile(path, file)
	if err != nil {
		_ = file.Close() // it was only read
		return nil, err
	}
	f.file = file
	return f, nil
}

func newFile(path string, file *os.File) (*File, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() {
		return newPipe(path, file)
	}
	f := &File{Name: path, Size: info.Size(), file: file}
	c, err := f.Content()
	if err != nil {
		return nil, err
	}
	defer c.Close()
	f.kind, f.preamble = c.kind, c.preamble
	return f, nil
}

func newPipe(name string, r io.Reader) (*File, error) {
	c, err := newContent(r)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return &File{Name: name, Size: -1, kind: c.kind, preamble: c.preamble, piped: c}, nil
}

// IsSnapshot reports whether the file begins with an RDB that is not marked as the start of an AOF. No server writes commands after such an RDB.
func (f *File) IsSnapshot() bool { return f.kind == kindRDB && !f.preamble }

// Content starts to read the file from its beginning. A pipe can be read only once. The caller closes the Content.
func (f *File) Content() (*Content, error) {
	if f.Size >= 0 {
		c, err := newContent(io.NewSectionReader(f.file, 0, f.Size))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
		return c, nil
	}
	c := f.piped
	if f.piped = nil; c == nil {
		return nil, fmt.Errorf("%s can be read only once", f.Name)
	}
	return c, nil
}

func (f *File) close() {
	if f.piped != nil {
		f.piped.Close()
	}
	if f.file != nil {
		_ = f.file.Close() // it was only read
	}
}

// Content is one reading of a file, decompressed.
type Content struct {
	*bufio.Reader
	Compression string // such as "gzip"; empty for none

	kind     kind
	preamble bool
	stored   counter
	release  func()
}

func newContent(r io.Reader) (*Content, error) {
	c := &Content{stored: counter{r: r}, release: func() {}}
	c.Reader = bufio.NewReaderSize(&c.stored, bufferBytes)
	head, err := c.Peek(headBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if c.Compression = compressionOf(head); c.Compression != "" {
		_, _ = c.Discard(envelopeLen(head)) // these bytes are in the buffer
		d, err := newDecompressor(c.Compression, c.Reader)
		if err != nil {
			return nil, err
		}
		c.Reader, c.release = bufio.NewReaderSize(d, bufferBytes), d.release
		if head, err = c.Peek(headBytes); err != nil && !errors.Is(err, io.EOF) {
			c.Close()
			return nil, err
		}
	}
	c.kind, c.preamble = kindOf(head), isPreamble(head)
	return c, nil
}

// BeginsWithRDB reports whether the content begins with an RDB. Commands may follow the RDB.
func (c *Content) BeginsWithRDB() bool { return c.kind == kindRDB }

// Stored returns how many bytes of the stored file have been read. Any goroutine may call it.
func (c *Content) Stored() int64 { return c.stored.n.Load() }

// Close frees the decompressor.
func (c *Content) Close() { c.release() }

// counter counts the bytes that are read.
type counter struct {
	r io.Reader
	n atomic.Int64
}

func (c *counter) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	c.n.Add(int64(n))
	return n, err
}
