package harness

import "time"

// purgeWindow is the step by which a cluster's purge watermark rises.
const purgeWindow = 1 << 17 * time.Millisecond

// AwaitPurgeWindow waits until a repair can raise the purge watermark above the writes up to a time. That takes up to 132 s.
func AwaitPurgeWindow(written time.Time) {
	end := written.Add(purgeWindow - time.Duration(written.UnixNano())%purgeWindow)
	<-time.After(time.Until(end) + time.Second)
}
