package main

import (
	"errors"
	"path/filepath"
	"testing"
)

func TestJournalIgnoresTornLine(t *testing.T) {
	name := filepath.Join(t.TempDir(), "journal")
	const line = `"torn" "I9 fresh"`
	for n := range len(line) {
		write(t, name, line[:n])
		j, err := openJournal(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(j.put("next key", "I7 unique"), j.close()); err != nil {
			t.Fatal(err)
		}
		j, err = openJournal(name)
		if err != nil {
			t.Fatal(err)
		}
		if len(j.verdicts) != 1 || j.verdicts["next key"] != "I7 unique" {
			t.Errorf("after %q: %q", line[:n], j.verdicts)
		}
		if err := j.close(); err != nil {
			t.Fatal(err)
		}
	}
}
