//go:build blackbox

package location

import (
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/harness"
)

func TestBucket(t *testing.T) {
	s3 := harness.StartS3(t)
	l := open(t, s3.Location("a/b"), Options{OpenFiles: 256, S3: objectstore.Options{Endpoint: s3.Endpoint, AccessKey: s3.AccessKey, SecretKey: s3.SecretKey}})
	testObjects(t, l)
	testSweep(t, l)
	if left := s3.Unfinished(""); len(left) > 0 {
		t.Errorf("unfinished uploads: %q", left)
	}

	const reads, blockBytes = 2000, 4096
	var all errgroup.Group
	all.SetLimit(256)
	before := cpuTime(t)
	for i := range int64(reads) {
		all.Go(func() error { return l.ReadAt(t.Context(), "tables/st/x", make([]byte, blockBytes), i*blockBytes) })
	}
	check(t, all.Wait())
	t.Logf("CPU time of a read, with 256 at once: %v", (cpuTime(t)-before)/reads)
}

func cpuTime(t *testing.T) time.Duration {
	var u syscall.Rusage
	check(t, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
