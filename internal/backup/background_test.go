package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
)

func TestChecksumsAndUploadsYield(t *testing.T) {
	const pieces = 8
	name, content := filepath.Join(t.TempDir(), "000001.sst"), make([]byte, pieces*yieldBytes)
	if err := os.WriteFile(name, content, 0o600); err != nil {
		t.Fatal(err)
	}
	yields := 0
	source := &Source{background: func() func() { return func() { yields++ } }}
	taking := Taking{Progress: func(_, _ int64) {}}
	_, err := taking.sums(t.Context(), source, filepath.Dir(name), new(checksums))
	if err != nil || yields < pieces {
		t.Fatalf("checksum: %d yields, error %v", yields, err)
	}

	yields = 0
	f, err := source.Open(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.ReadFull(f, content)
	err = errors.Join(err, f.Close())
	if err != nil || yields < pieces {
		t.Fatalf("upload: %d yields, error %v", yields, err)
	}
}
