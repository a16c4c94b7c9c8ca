package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
)

// journal remembers the verdicts of seeds in a file, so that an interrupted run resumes. Each key contains the hash of the
// simulator's binary, so no verdict outlives a change of the sources, the patches or the compiler.
type journal struct {
	file *os.File // each line is a quoted key and a quoted verdict

	mu       sync.Mutex
	verdicts map[string]string
}

func openJournal(name string) (*journal, error) {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	text, err := io.ReadAll(file)
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	j := &journal{file: file, verdicts: map[string]string{}}
	for line := range strings.Lines(string(text)) {
		var key, verdict string
		if _, err := fmt.Sscanf(line, "%q %q", &key, &verdict); err == nil { // a torn line lacks its last quote
			j.verdicts[key] = verdict
		}
	}
	return j, nil
}

func (j *journal) get(key string) (verdict string, ok bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	verdict, ok = j.verdicts[key]
	return verdict, ok
}

func (j *journal) put(key, verdict string) error {
	j.mu.Lock()
	j.verdicts[key] = verdict
	j.mu.Unlock()
	_, err := fmt.Fprintf(j.file, "\n%q %q", key, verdict) // the leading newline ends a torn line
	return err
}

func (j *journal) close() error { return j.file.Close() }
