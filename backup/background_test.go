package backup

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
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

func TestLimiterFollowsTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var l Limiter
		for _, step := range []struct {
			rate int64
			want time.Duration
		}{{0, 0}, {chunk, time.Second}, {chunk / 4, 4 * time.Second}, {0, 0}, {2 * chunk, time.Second / 2}} {
			began := time.Now()
			err := l.Wait(t.Context(), chunk, step.rate)
			if took := time.Since(began); err != nil || took != step.want {
				t.Errorf("%+v: took %v on the test's clock: %v", step, took, err)
			}
		}
	})
}
