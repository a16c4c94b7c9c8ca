package conf

import "github.com/rondokv/rondo/internal/machine/sizing"

// DiskLimits are the settings whose defaults derive from the size of the disk, in bytes. A disk can grow while its node runs, so
// Resolve leaves these settings alone, and a node does not keep the result of Config.DiskLimits.
type DiskLimits struct {
	Reserve int64
	Hints   int64
	Feed    int64 // 0: no limit
	Outbox  int64
}

const defaultOutboxBytes = 1 * gb

// DiskLimits returns the limits on a disk of some size, which is 0 if it is unknown.
func (c *Config) DiskLimits(diskBytes int64) DiskLimits {
	l := DiskLimits{Reserve: c.DiskReserve, Hints: c.HintsMaxBytes, Feed: c.FeedMaxBytes, Outbox: c.OutboxMaxBytes}
	if l.Reserve == Auto {
		l.Reserve = sizing.DiskReserve(diskBytes)
	}
	if l.Hints == Auto {
		l.Hints = sizing.HintBytes(diskBytes)
	}
	if l.Feed == Auto {
		l.Feed = c.autoFeedBytes(diskBytes)
	}
	// A node with maxmemory evicts keys when its disk fills, so the default must not let a backlog of the feed fill a small disk.
	if l.Outbox == defaultOutboxBytes && c.FeedDB != 0 && c.MaxMemory != 0 && diskBytes != 0 {
		const share = 12
		l.Outbox = min(l.Outbox, diskBytes/share)
	}
	return l
}

func (c *Config) autoFeedBytes(diskBytes int64) int64 {
	const share, least = 10, 8 * mb
	space := diskBytes
	if c.MaxMemory > 0 && (space == 0 || c.MaxMemory < space) {
		space = c.MaxMemory
	}
	if space == 0 {
		return 0
	}
	return max(space/share, least)
}
