package location

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/objectstore"
	"github.com/rondokv/rondo/test/tiertest"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, name string, o Options) *Location {
	t.Helper()
	l, err := Open(t.Context(), name, o)
	check(t, err)
	return l
}

// kind returns how the tier treats an error.
func kind(err error) string {
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, tier.ErrMissing):
		return "missing"
	case errors.Is(err, tier.ErrUnreachable):
		return "outage"
	}
	return "mistake"
}

func wantKeys(t *testing.T, o tier.Objects, dir string, want ...string) {
	t.Helper()
	got, err := o.List(t.Context(), dir)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("%s has %q, %v; want %q", dir, got, err, want)
	}
}

// testObjects checks the contract of tier.Objects.
func testObjects(t *testing.T, o tier.Objects) {
	const key = "tables/a/x"
	ctx, data := t.Context(), make([]byte, objectstore.PartBytes+100)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	check(t, o.Put(ctx, "tables/ab/x", 1, strings.NewReader("x")))
	for _, size := range []int64{0, 256, int64(len(data))} {
		check(t, o.Put(ctx, key, size, bytes.NewReader(data[:size])))
		for _, r := range [][2]int64{{0, 1}, {0, 256}, {0, 257}, {7, 99}, {max(size-200, 0), 200}, {max(size-1, 0), 2}, {size, 1}, {size + 9, 9}} {
			p, end := make([]byte, r[1]), r[0]+r[1]
			err := o.ReadAt(ctx, key, p, r[0])
			if end > size && kind(err) != "missing" || end <= size && (err != nil || !bytes.Equal(p, data[r[0]:end])) {
				t.Errorf("bytes %d to %d of %d: %v", r[0], end, size, err)
			}
		}
	}
	wantKeys(t, o, "tables/a", key)
	check(t, errors.Join(o.Remove(ctx, key), o.Remove(ctx, key), o.Sweep(ctx, "tables/ab")))
	wantKeys(t, o, "tables", "tables/ab/x")
	if err := o.ReadAt(ctx, key, data[:1], 0); kind(err) != "missing" || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a removed object: %v", err)
	}
}

// testSweep interrupts the uploads of two stores. The name of the swept store is a prefix of the other name.
func testSweep(t *testing.T, o tier.Objects) {
	ctx, data := t.Context(), make([]byte, objectstore.PartBytes+1)
	begin := func(key string) (finish func() error) {
		r, w := io.Pipe()
		var put errgroup.Group
		put.Go(func() error { return errors.Join(o.Put(ctx, key, int64(len(data)), r), r.Close()) })
		_, err := w.Write(data)
		check(t, err)
		return func() error { return errors.Join(w.Close(), put.Wait()) }
	}
	swept, other := begin("tables/s/x"), begin("tables/st/x")
	wantKeys(t, o, "tables/st")
	check(t, o.Sweep(ctx, "tables/s"))
	if swept() == nil {
		t.Error("the upload has survived a sweep")
	}
	check(t, other())
	wantKeys(t, o, "tables/s")
	wantKeys(t, o, "tables/st", "tables/st/x")
}

func TestMemory(t *testing.T) { testObjects(t, tiertest.New()) }

func TestDirectory(t *testing.T) {
	dir := t.TempDir()
	l := open(t, dir, Options{Prepare: true})
	testObjects(t, l)
	testSweep(t, l)
	for _, store := range []string{"s", "st"} {
		draft := dir + "/owners/" + store + ".0123456789ab.part"
		check(t, errors.Join(os.WriteFile(draft, nil, 0o600), os.Chtimes(draft, time.Time{}, time.Unix(1, 0))))
	}
	check(t, l.Sweep(t.Context(), "tables/s"))
	if left, _ := fs.Glob(os.DirFS(dir), "*/s*"); !slices.Equal(left, []string{"owners/st.0123456789ab.part", "tables/st"}) {
		t.Errorf("left: %q", left)
	}
}

func TestUnmountedDirectoryIsAnOutage(t *testing.T) {
	ctx, mountPoint := t.Context(), t.TempDir()
	for _, dir := range []string{mountPoint, mountPoint + "/tier"} {
		l := open(t, dir, Options{})
		_, listed := l.List(ctx, "tables")
		for i, err := range []error{
			listed, l.Put(ctx, "owners/a", 1, strings.NewReader("x")), l.ReadAt(ctx, "tables/a/x", []byte{0}, 0), l.Remove(ctx, "tables/a/x"), l.Sweep(ctx, "tables/a"),
		} {
			if kind(err) != "outage" || errors.Is(err, fs.ErrNotExist) {
				t.Errorf("request %d in %s: %v", i, dir, err)
			}
		}
	}
	if made, _ := os.ReadDir(mountPoint); len(made) > 0 {
		t.Errorf("the mount point has %v", made)
	}
}

func TestKindsOfDiskErrors(t *testing.T) {
	for cause, want := range map[syscall.Errno]string{syscall.EIO: "outage", syscall.ENOSPC: "outage", syscall.EACCES: "mistake", syscall.EROFS: "mistake"} {
		if err := explainDirectory(cause); kind(err) != want || !strings.Contains(err.Error(), cause.Error()) {
			t.Errorf("%v: %s; want %s", err, kind(err), want)
		}
	}
}

func mockBucket(t *testing.T, files int, serve http.HandlerFunc) *Location {
	server := httptest.NewServer(serve)
	t.Cleanup(server.Close)
	return open(t, "s3://bucket", Options{OpenFiles: files, S3: objectstore.Options{Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"}})
}

func TestOnlyS3CanSayThatBytesAreMissing(t *testing.T) {
	for _, c := range []struct {
		status                   int
		contentRange, body, want string
	}{
		{206, "bytes 2-5/9", "2345", "ok"},
		{206, "bytes 2-3/4", "23", "missing"},
		{416, "", "", "missing"},
		{404, "", "<Error><Code>NoSuchKey</Code></Error>", "missing"},
		{404, "", "<html>no route</html>", "outage"},
		{404, "", "", "outage"},
		{206, "bytes 2-5/9", "23", "outage"},
		{403, "", "<Error><Code>QuotaExceeded</Code></Error>", "outage"},
		{404, "", "<Error><Code>NoSuchBucket</Code></Error>", "mistake"},
		{200, "", "012345678", "mistake"},
		{200, "", "", "mistake"},
		{206, "bytes 0-3/9", "0123", "mistake"},
		{206, "bytes 2-3/9", "23", "mistake"},
	} {
		l := mockBucket(t, 0, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Last-Modified", time.Unix(1, 0).UTC().Format(http.TimeFormat))
			w.Header().Set("Content-Range", c.contentRange)
			w.WriteHeader(c.status)
			_, _ = io.WriteString(w, c.body)
		})
		if err := l.ReadAt(t.Context(), "x", make([]byte, 4), 2); kind(err) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestConcurrentReadsReuseConnections(t *testing.T) {
	const readers = 256
	var clients sync.Map
	var requests, connections atomic.Int64
	rounds := []chan struct{}{make(chan struct{}), make(chan struct{})}
	l := mockBucket(t, readers, func(w http.ResponseWriter, r *http.Request) {
		if _, known := clients.LoadOrStore(r.RemoteAddr, nil); !known {
			connections.Add(1)
		}
		n := requests.Add(1)
		allArrived := rounds[(n-1)/readers]
		if n%readers == 0 {
			close(allArrived)
		}
		select {
		case <-allArrived:
			http.ServeContent(w, r, "", time.Unix(1, 0), bytes.NewReader(make([]byte, 9000)))
		case <-r.Context().Done():
		}
	})
	for range rounds {
		var reads errgroup.Group
		for range readers {
			reads.Go(func() error { return l.ReadAt(t.Context(), "x", make([]byte, 8192), 1) })
		}
		check(t, reads.Wait())
	}
	if connections.Load() > readers*3/2 { // net/http may drop a connection when the machine stalls
		t.Errorf("%d connections for %d readers", connections.Load(), readers)
	}
}

func TestSeveralKeysTakeOneRequest(t *testing.T) {
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		_, _ = io.WriteString(w, "<DeleteResult><Deleted><Key>a</Key></Deleted><Deleted><Key>b</Key></Deleted></DeleteResult>")
	}))
	defer server.Close()
	l := open(t, "s3://bucket", Options{S3: objectstore.Options{Endpoint: server.URL, Region: "r", AccessKey: "a", SecretKey: "s"}})
	check(t, l.Remove(t.Context(), "a", "b"))
	if requests.Load() != 1 {
		t.Errorf("%d requests", requests.Load())
	}
}
