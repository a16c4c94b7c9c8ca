//go:build blackbox

package tiers

import (
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// storage is the location of a tier: a prefix in SeaweedFS, or a directory. Keys are relative to the location.
type storage struct {
	location string
	proxy    *proxy // for all nodes that have no proxy of their own; nil for a directory

	t      *testing.T
	s3     *harness.S3 // nil for a directory
	prefix string      // in the bucket, with a final slash
	dir    string      // the real directory; location leads there through a link
	wiped  []string    // store ids
}

// startStorage returns an empty location. SeaweedFS takes 17 seconds to start, so subtests should share it: see another.
func startStorage(t *testing.T) *storage {
	var first storage
	if !testing.Short() && os.Getenv("TIER") != "directory" {
		first.s3 = harness.StartS3(t)
		first.s3.KeepReclaiming()
	}
	return first.another(t)
}

// another returns an empty location on the same server, with a new proxy.
func (s *storage) another(t *testing.T) *storage {
	if s.s3 != nil {
		name := rand.Text()
		return &storage{t: t, s3: s.s3, prefix: name + "/", location: s.s3.Location(name), proxy: startProxy(t, s.s3.Endpoint)}
	}
	root := t.TempDir()
	next := &storage{t: t, dir: filepath.Join(root, "disk", "tier"), location: filepath.Join(root, "mount", "tier")}
	must(t, os.MkdirAll(next.dir, 0o700))
	next.setDown(false)
	return next
}

// options returns the options of a node that keeps localBytes, such as "2gb", outside this tier.
func (s *storage) options(localBytes string, flags ...string) harness.Options {
	return harness.Options{Env: s.env(), Flags: append([]string{"--tier.location", s.location, "--tier.local-bytes", localBytes}, flags...)}
}

// small is like options, for a node whose tables move to the tier after about 10 MB of writes.
func (s *storage) small(flags ...string) harness.Options {
	return s.options("1mb", append([]string{"--memory.limit", "128mb"}, flags...)...)
}

// env returns the variables with which a process reaches the server through the shared proxy.
func (s *storage) env() []string {
	if s.s3 == nil {
		return nil
	}
	return append(s.s3.Env(), "RONDO_BACKUP_ENDPOINT="+s.proxy.url) // the last value counts
}

// setDown begins or ends an outage.
func (s *storage) setDown(down bool) {
	s.t.Helper()
	state, target := healthy, "disk"
	if down {
		state, target = refusing, "unmounted"
	}
	if s.s3 != nil {
		s.proxy.set(state)
		return
	}
	link := filepath.Dir(s.location)
	must(s.t, os.Symlink(target, link+".new"))
	must(s.t, os.Rename(link+".new", link))
}

// objects returns the sizes of the objects below dir, such as "tables" or "owners". In a directory it includes unfinished files.
func (s *storage) objects(dir string) map[string]int64 {
	s.t.Helper()
	sizes := map[string]int64{}
	if s.s3 != nil {
		for key, size := range s.s3.Objects(s.prefix + dir + "/") {
			sizes[strings.TrimPrefix(key, s.prefix)] = size
		}
		return sizes
	}
	must(s.t, fs.WalkDir(os.DirFS(s.dir), dir, func(key string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			var info fs.FileInfo
			if info, err = e.Info(); err == nil {
				sizes[key] = info.Size()
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // a node has just deleted it
		}
		return err
	}))
	return sizes
}

// damage changes one byte in the middle of an object.
func (s *storage) damage(key string) {
	s.t.Helper()
	if s.s3 != nil {
		s.s3.FlipByte(s.prefix + key)
		return
	}
	f, err := os.OpenFile(filepath.Join(s.dir, key), os.O_RDWR, 0)
	must(s.t, err)
	info, err := f.Stat()
	must(s.t, err)
	var b [1]byte
	_, err = f.ReadAt(b[:], info.Size()/2)
	must(s.t, err)
	_, err = f.WriteAt([]byte{b[0] ^ 1}, info.Size()/2)
	must(s.t, errors.Join(err, f.Close()))
}

func (s *storage) remove(key string) {
	s.t.Helper()
	if s.s3 != nil {
		s.s3.Remove(s.prefix + key)
		return
	}
	must(s.t, os.RemoveAll(filepath.Join(s.dir, key)))
}

// wipe deletes all tables and owner records.
func (s *storage) wipe() {
	s.t.Helper()
	for key := range s.objects("owners") {
		s.wiped = append(s.wiped, filepath.Base(key))
	}
	for _, dir := range []string{"owners", "tables"} {
		for key := range s.objects(dir) {
			s.remove(key)
		}
	}
}
