package server

import (
	"strings"
	"testing"
)

func TestRightsCoverTheKeyOfALaterSubcommand(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.want("OK", "ACL", "SETUSER", "j", "on", ">p", "~a*", "+json.debug|memory", "+eval")
	c.want("OK", "ACL", "DRYRUN", "j", "JSON.DEBUG", "MEMORY", "a")
	if got := show(c.do("ACL", "DRYRUN", "j", "JSON.DEBUG", "MEMORY", "b")); !strings.Contains(got, "the 'b' key") {
		t.Errorf("dry run on a forbidden key: %s", got)
	}
	c.want("OK", "AUTH", "j", "p")
	for key, refused := range map[string]bool{"a": false, "b": true} {
		if got := c.do("EVAL", "return redis.call('JSON.DEBUG', 'MEMORY', ARGV[1])", "0", key); got.IsError() != refused {
			t.Errorf("script on %s: %s", key, show(got))
		}
	}
}
