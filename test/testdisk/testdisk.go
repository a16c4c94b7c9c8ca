package testdisk

import "github.com/cockroachdb/pebble/v2/vfs"

// Disk is an engine.Options.FS.
type Disk struct{ *vfs.MemFS }

// New returns an empty disk.
func New(bytes int64) Disk {
	d := Disk{vfs.NewMem()}
	d.Resize(bytes)
	return d
}

// Resize changes the size that the disk reports. All of it counts as free.
func (d Disk) Resize(bytes int64) {
	d.TestingSetDiskUsage(vfs.DiskUsage{AvailBytes: uint64(bytes), TotalBytes: uint64(bytes)})
}
