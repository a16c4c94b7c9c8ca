package hlc

import "github.com/rondokv/rondo/datatype/object"

// A position is an era and a time in one number, whose unit is 1 ms in every era. In the first era it is the time since the Unix epoch.

const (
	timeBits = 42
	timeMask = 1<<timeBits - 1
)

func position(era object.EraID, ms int64) int64 {
	return int64(era)<<timeBits | min(max(ms, 0), timeMask)
}

func positionOf(h object.HLC) int64 { return position(h.EraID(), h.UnixMilli()) }

// timeAt returns the time of a position.
func timeAt(position int64) int64 { return max(position, 0) & timeMask }

// readingAt returns the first reading of a position.
func readingAt(position int64) object.HLC {
	return object.EraID(max(position, 0) >> timeBits).At(timeAt(position))
}
