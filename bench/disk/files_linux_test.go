package disk

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/testenv"
)

func TestDataSizeOmitsTheArchive(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(
		os.MkdirAll(filepath.Join(dir, "db", "archive"), 0o755),
		os.WriteFile(filepath.Join(dir, "a"), make([]byte, 1), 0o644),
		os.WriteFile(filepath.Join(dir, "db", "b"), make([]byte, 20), 0o644),
		os.WriteFile(filepath.Join(dir, "db", "archive", "c"), make([]byte, 300), 0o644),
	); err != nil {
		t.Fatal(err)
	}
	if size, err := dataSize(dir); size != 21 || err != nil {
		t.Errorf("%d bytes, %v", size, err)
	}
}

func TestColdFilesAreReadFromTheDiskAgainAndAgain(t *testing.T) {
	usage := func() proc.Usage {
		u, err := proc.UsageOf(os.Getpid())
		if err != nil {
			t.Fatal(err)
		}
		return u
	}
	file, before := filepath.Join(t.TempDir(), "table"), usage()
	if err := os.WriteFile(file, make([]byte, mb), 0o644); err != nil {
		t.Fatal(err)
	}
	if usage().Written-before.Written < mb {
		testenv.Missing(t, "a temporary directory on a disk whose traffic the kernel counts")
	}
	before = usage()
	err := whileCold(filepath.Dir(file), func() error {
		for end := time.Now().Add(time.Minute); usage().Read-before.Read < 3*mb; {
			if _, err := os.ReadFile(file); err != nil {
				return err
			}
			if time.Now().After(end) {
				return errors.New("the file stays in the page cache")
			}
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
