package server

import (
	"strings"
	"testing"
)

func TestScriptShowAndClientCapa(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.want(":0", "CLIENT", "KILL", "CAPA", "r", "SKIPME", "no")
	c.want("OK", "CLIENT", "CAPA", "redirect", "unknown")
	if list := c.do("CLIENT", "LIST", "CAPA", "r").Str; strings.Count(list, "\n") != 1 {
		t.Errorf("clients with the capability: %q", list)
	}
	c.want(`"return 1"`, "SCRIPT", "SHOW", strings.ToUpper(c.do("SCRIPT", "LOAD", "return 1").Str))
	c.want("-NOSCRIPT No matching script.", "SCRIPT", "SHOW", "none")
}
