//go:build !slowdisk

package whole

// SlowDisks reports whether a disk can take virtual time. That needs the build tag slowdisk.
const SlowDisks = false

func prepareDisks(o Options) error {
	if o.SyncTime > 0 {
		return errFastDisks
	}
	return nil
}
