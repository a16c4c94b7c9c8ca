package tier

import (
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// IdleAfter is the age of an owner record at which its node has stopped uploading, even if its clock is a minute off.
const IdleAfter = leaseTime + renewEvery

// Idle reports whether the node has stopped, or cannot reach the location.
func (o Owner) Idle() bool { return time.Since(o.Renewed) >= IdleAfter }

// StoreID returns the name under which the location has the objects of this data directory.
func (t *Tier) StoreID() string { return t.store }

// LastLocation returns the location that a data directory has used last. It is empty if there is none.
func LastLocation(dir string) (string, error) {
	f, err := readClaimFile(Site{FS: vfs.Default, Dir: dir})
	return f.Location, err
}

// WithTimeouts limits the time of each request, even on a hanging mount. After a failure, the request may still use its arguments.
func WithTimeouts(objects Objects) Objects { return newClient(Options{Objects: objects}) }
