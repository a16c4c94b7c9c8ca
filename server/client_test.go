package server

import (
	"strings"
	"testing"
)

func TestNoTouchIsRefusedWhileUsesAreRecorded(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Settings.Memory.Policy = "allkeys-lfu" })
	c := r.dial(r.forward)
	if got := show(c.do("CLIENT", "NO-TOUCH", "on")); !strings.Contains(got, "is not supported by Rondo") {
		t.Errorf("CLIENT NO-TOUCH on: %s", got)
	}
	c.want("OK", "CLIENT", "NO-TOUCH", "off")
	c.want("OK", "CLIENT", "NO-EVICT", "on")
}
