package bulkload

import (
	"bufio"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"os"
)

// tempFile is written from start to end, and then read.
type tempFile struct {
	*bufio.Writer
	file *os.File
}

func newTempFile(dir string) (*tempFile, error) {
	f, err := os.CreateTemp(dir, "rondo-import-")
	if err != nil {
		return nil, err
	}
	_ = os.Remove(f.Name()) // so that a killed process leaves nothing; where an open file cannot be removed, close does it
	return &tempFile{Writer: bufio.NewWriter(f), file: f}, nil
}

func (t *tempFile) close() {
	_ = t.file.Close() // the contents are no longer needed
	_ = os.Remove(t.file.Name())
}

// tempError adds the user's next step to an error of a temporary file.
func tempError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w\na large stream needs temporary disk space of its own size: free some, or set TMPDIR to another directory", err)
}

// spool is a sequence of values in a temporary file.
type spool[T any] struct {
	*tempFile
	encoder *gob.Encoder
}

func newSpool[T any](f *tempFile) spool[T] { return spool[T]{f, gob.NewEncoder(f)} }

func (s spool[T]) put(v T) error { return tempError(s.encoder.Encode(v)) }

// each visits the values in their order, until an error. No value can be put afterwards.
func (s spool[T]) each(visit func(T) error) error {
	if err := s.Flush(); err != nil {
		return tempError(err)
	}
	if _, err := s.file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	for decoder := gob.NewDecoder(s.file); ; {
		var v T
		if err := decoder.Decode(&v); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if err := visit(v); err != nil {
			return err
		}
	}
}
