package waitlist

import (
	"slices"
	"testing"
)

func TestWaitBody(t *testing.T) {
	body := appendWait(nil, 7, []string{"a", "", "long"})
	since, keys, ok := parseWait(body)
	if !ok || since != 7 || !slices.Equal(keys, []string{"a", "", "long"}) {
		t.Errorf("%d %q %t", since, keys, ok)
	}
	for n := range len(body) {
		if _, keys, ok := parseWait(body[:n]); ok && len(keys) > 2 {
			t.Errorf("%d bytes are enough: %q", n, keys)
		}
	}
	if _, _, ok := parseWait(append(body, 0xff, 0xff, 0xff)); ok {
		t.Error("a length without its bytes is read")
	}
}
