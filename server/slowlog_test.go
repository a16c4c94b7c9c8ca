package server

import (
	"testing"
)

func TestSlowlogCount(t *testing.T) {
	for _, c := range []struct {
		arg  string
		want int
		ok   bool
	}{{"0", 0, true}, {"-1", -1, true}, {"5", 5, true}, {"-2", 0, false}, {"x", 0, false}, {"9223372036854775807", 1<<31 - 1, true}, {"9223372036854775808", 0, false}} {
		n, ok := slowlogCount(argsOf([]string{"slowlog", "get", c.arg}))
		if n != c.want || ok != c.ok {
			t.Errorf("%s: %d, %v", c.arg, n, ok)
		}
	}
	if n, ok := slowlogCount(argsOf([]string{"slowlog", "get"})); n != 10 || !ok {
		t.Errorf("without a count: %d, %v", n, ok)
	}
}
