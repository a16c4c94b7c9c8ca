package adminapi

import "testing"

func TestAddAddr(t *testing.T) {
	const text = "Follow it with: rondo admin ring status --watch\nor rondo admin node remove"
	if got := AddAddr(text, DefaultAddr); got != text {
		t.Errorf("%q", got)
	}
	want := "Follow it with: rondo admin ring status --watch --addr h:1\nor rondo admin node remove --addr h:1"
	if got := AddAddr(text, "h:1"); got != want {
		t.Errorf("%q", got)
	}
}
