package damage

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A damaged block gives errChecksum. Pebble's own error would mean that it has searched the block for a flipped bit.
func TestPebbleSeesNoDamagedBlock(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	var o pebble.Options
	o.EnsureDefaults()
	var stored objstorage.MemObj
	w := sstable.NewWriter(&stored, o.MakeWriterOptions(0, sstable.TableFormatPebblev4))
	name, key := filepath.Join(t.TempDir(), "1.sst"), []byte("key")
	must(errors.Join(w.Set(key, []byte("row")), w.Close()))
	must(os.WriteFile(name, stored.Data(), 0o600))
	table, err := OpenTable(vfs.Default, name, &o)
	must(err)
	defer table.Close()
	blocks, _, err := table.Blocks()
	must(err)

	for _, want := range []error{errChecksum, nil} { // the second change undoes the first
		stored.Data()[0] ^= 0xff
		must(os.WriteFile(name, stored.Data(), 0o600))
		if _, err := table.Nearest(key, false); !errors.Is(err, want) {
			t.Errorf("Nearest: got %v, want %v", err, want)
		}
		if err := table.Check(blocks[0]); !errors.Is(err, want) || pebble.IsCorruptionError(err) != (want != nil) {
			t.Errorf("Check: got %v, want %v", err, want)
		}
	}
}
