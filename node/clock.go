//go:build !clockoffset

package node

import "time"

// clocks returns Now and Monotonic of cluster.Options; nil stands for the machine's clocks.
func clocks() (wall func() time.Time, monotonic func() time.Duration) { return nil, nil }
