//go:build blackbox && linux

package overload

import (
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/test/harness"
)

func TestCoresFollowTheLoad(t *testing.T) {
	if runtime.GOMAXPROCS(0) == 1 || sizing.Large(runtime.GOMAXPROCS(0)) || os.Getenv("GOMAXPROCS") != "" {
		t.Skip("the number of cores is fixed")
	}
	n := harness.StartRondo(t, harness.Options{Flags: []string{"--cores", "2"}})
	c := harness.Dial(t, n.Clients)
	onOneCore := func() bool {
		used, err := n.Metric("rondo_cores_in_use", "")
		harness.Must(t, err)
		return used == 1
	}
	lightLoad := func() {
		harness.Until(t, time.Minute, "one core under light load", func() bool {
			for range 500 {
				c.Do("SET", "k", "v")
			}
			return onOneCore()
		})
	}
	lightLoad()
	c.Do("EVAL", "for i = 1, 1e6 do end", "0")
	if onOneCore() {
		t.Error("a long script has not taken all cores")
	}
	lightLoad()
	harness.Until(t, time.Minute, "all cores under heavy load", func() bool {
		c.Do("MSET", "{k}a", string(make([]byte, 3000)), "{k}b", string(make([]byte, 3000)))
		for range 10 {
			c.Do("LCS", "{k}a", "{k}b", "LEN")
		}
		return !onOneCore()
	})
}

func TestLargeNodeKeepsItsCores(t *testing.T) {
	n := harness.StartRondo(t, harness.Options{Flags: []string{"--cores", "32"}})
	c := harness.Dial(t, n.Clients)
	limit, err := n.Metric("rondo_cores_limit", "")
	harness.Must(t, err)
	for began := time.Now(); time.Since(began) < 2*time.Second; {
		for range 500 {
			c.Do("SET", "k", "v")
		}
		used, err := n.Metric("rondo_cores_in_use", "")
		harness.Must(t, err)
		if used != limit {
			t.Fatalf("%v of %v cores are in use", used, limit)
		}
	}
}
