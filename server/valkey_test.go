package server

import (
	"strings"
	"testing"
)

func TestScriptShowAndClientCapa(t *testing.T) {
	r := newRig(t)
	c := r.dial(r.forward)
	c.want("OK", "CLIENT", "CAPA", "redirect", "unknown")
	c.want(`"return 1"`, "SCRIPT", "SHOW", strings.ToUpper(c.do("SCRIPT", "LOAD", "return 1").Str))
	c.want("-NOSCRIPT No matching script.", "SCRIPT", "SHOW", "none")
}
