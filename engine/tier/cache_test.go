package tier

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func TestCacheEvictsPagesFromTheFuture(t *testing.T) {
	dir := t.TempDir()
	if err := os.Mkdir(filepath.Join(dir, "tier"), 0o700); err != nil {
		t.Fatal(err)
	}
	c, err := openCache(Site{FS: vfs.Default, Dir: dir}, 2*ways*pageBytes)
	if err != nil {
		t.Fatal(err)
	}
	defer c.file.Close()
	c.write(ObjectID{1}, make([]byte, 20*ways*pageBytes), 0)
	synctest.Test(t, func(t *testing.T) { // its clock is decades behind
		for page := range int64(ways) {
			c.write(ObjectID{2}, make([]byte, pageBytes), page*pageBytes)
			time.Sleep(time.Second)
		}
		if !c.read(ObjectID{2}, make([]byte, ways*pageBytes), 0) {
			t.Error("new pages have evicted each other")
		}
	})
}
