package admin

import (
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestPasswordInURL(t *testing.T) {
	for addr, want := range map[string][2]string{
		"h:1": {"h:1", "other"}, "redis://h": {"redis://h", "other"}, "redis://:a%40b@h:1/2": {"redis://h:1/2", "a@b"},
		"rediss://default:a@b@h": {"rediss://h", "a@b"}, "redis://pw@h": {"redis://h", "pw"}, "redis://alice:pw@h": {"redis://h", "other"},
	} {
		if c := withURLLogin(adminapi.Client{Addr: addr, Password: "other"}); [2]string{c.Addr, c.Password} != want {
			t.Errorf("%s: %s, %s", addr, c.Addr, c.Password)
		}
	}
}

func TestNextStepHasTheFlags(t *testing.T) {
	const flags = " --addr a:1 --cacert ca.crt"
	for next, want := range map[string]string{
		"Wait: rondo admin ring wait --healthy":   "Wait: rondo admin ring wait --healthy" + flags,
		"Ask: rondo admin ring status --addr b:2": "Ask: rondo admin ring status --addr b:2 --cacert ca.crt",
		"Stop db1.": "Stop db1.",
	} {
		if got := withFlags(next, flags); got != want {
			t.Errorf("%q", got)
		}
	}
}
