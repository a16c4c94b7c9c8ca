//go:build slowdisk

package whole

import (
	"fmt"
	"go/version"
	"runtime"
	_ "unsafe" // for linkname
)

// SlowDisks reports whether a disk can take virtual time. That needs the build tag slowdisk.
const SlowDisks = true

// The numbers of the waits for a Mutex, and for both sides of an RWMutex, are those of this release of Go.
const (
	goRelease                     = "go1.26"
	firstMutexWait, lastMutexWait = 22, 24
)

// idleWaits says for each reason of a wait whether virtual time may pass meanwhile. The linker needs -checklinkname=0.
//
//go:linkname idleWaits runtime.isIdleInSynctest
var idleWaits [lastMutexWait + 1]bool //lint:global it belongs to the runtime

// prepareDisks lets virtual time pass while a goroutine waits for a mutex, because the store holds mutexes during some syncs.
func prepareDisks(Options) error {
	if version.Lang(runtime.Version()) != goRelease {
		return fmt.Errorf("slow disks work only with %s, and this is %s: compare disk_slow.go with waitReason in the runtime", goRelease, runtime.Version())
	}
	for reason := firstMutexWait; reason <= lastMutexWait; reason++ {
		idleWaits[reason] = true
	}
	return nil
}
