package adminapi

import "testing"

func TestSuggest(t *testing.T) {
	const text = "Follow it with: rondo admin ring status --watch\nor rondo admin node remove"
	if got := (Client{}).Suggest(text); got != text {
		t.Errorf("%q", got)
	}
	want := "Follow it with: rondo admin ring status --watch --addr h:1\nor rondo admin node remove --addr h:1"
	if got := (Client{Flags: " --addr h:1"}).Suggest(text); got != want {
		t.Errorf("%q", got)
	}
}
