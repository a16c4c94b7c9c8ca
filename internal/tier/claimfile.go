package tier

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/internal/stdx/statefile"
)

// claimFile is the local half of a claim. It is durable before the owner record is written, so only a stale copy is behind the record.
type claimFile struct {
	Store     string   `json:"store"`
	Location  string   `json:"location"` // the last location that has passed the checks of a start
	Inode     uint64   `json:"inode"`    // of the anchor
	Mount     string   `json:"mount"`    // the boot id and the device on which no rival has appeared
	Runs      []string `json:"runs"`     // whose record may be the stored one, newest last
	Count     uint64   `json:"count"`
	Recalling bool     `json:"recalling"`
	Emptied   bool     `json:"emptied"` // the recall has deleted all objects
}

const claimName = "claim"

// wrote reports whether this directory has written a record.
func (f claimFile) wrote(r record) bool { return slices.Contains(f.Runs, r.Run) && r.Count <= f.Count }

// readClaimFile returns the zero value if there is no file.
func readClaimFile(site Site) (f claimFile, err error) {
	file, err := site.FS.Open(site.path(claimName))
	if err != nil {
		return f, unlessGone(err)
	}
	err = errors.Join(json.NewDecoder(file).Decode(&f), file.Close())
	if err != nil {
		return f, fmt.Errorf("read %s: %w", site.path(claimName), err)
	}
	return f, nil
}

func (f claimFile) write(site Site) error {
	name := site.path(claimName)
	b, err := json.Marshal(f)
	if err == nil {
		err = writeDraft(site.FS, name, bytes.NewReader(b))
	}
	if err == nil {
		err = site.FS.Rename(name+draftSuffix, name)
	}
	if err != nil {
		return err
	}
	return statefile.SyncDirIn(site.FS.OpenDir, site.FS.PathDir(name))
}

// newClaimFile makes the tier's directory and the anchor, and returns a claim for a new store id.
func newClaimFile(site Site) (claimFile, error) {
	err := site.FS.MkdirAll(site.path(""), 0o700)
	if err != nil {
		return claimFile{}, err
	}
	anchor, err := site.FS.OpenReadWrite(site.path("anchor"), vfs.WriteCategoryUnspecified)
	if err != nil {
		return claimFile{}, err
	}
	info, err := anchor.Stat()
	err = errors.Join(err, anchor.Close(), statefile.SyncDirIn(site.FS.OpenDir, site.Dir))
	if err != nil {
		return claimFile{}, err
	}
	return claimFile{Store: newObjectID().String(), Inode: inode(info), Mount: site.BootID + " " + info.DeviceID().String()}, nil
}
