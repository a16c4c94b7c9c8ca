package moment

import (
	"context"
	"fmt"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// growingLag is the greatest age at which the end of a range may still be moving.
	growingLag = 2 * time.Minute
	// endPoll is the pause between two looks at that end.
	endPoll = 2 * time.Second
)

// AwaitEnd waits until the end of a restorable range has passed the time at which a restore was asked for. It fails if the range has
// stopped, or after the timeout. look returns the present end.
func AwaitEnd(ctx context.Context, asked time.Time, timeout time.Duration, look func() (time.Time, error)) error {
	for began := time.Now(); ; {
		end, err := look()
		if err != nil || end.After(asked) {
			return err
		}
		if asked.Sub(end) > growingLag || time.Since(began) > timeout {
			return fmt.Errorf("the latest restorable time is %[1]s, but the cluster may have newer writes, which the restore would overwrite for good. "+
				"See rondo status, and check that backup.continuous is on. To go back to that time anyway, give --at %[1]s", Format(end))
		}
		if err := stdx.Sleep(ctx, endPoll); err != nil {
			return err
		}
	}
}
