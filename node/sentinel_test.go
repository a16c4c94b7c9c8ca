package node

import "testing"

func TestAnnouncedSibling(t *testing.T) {
	clients := announced{bound: "10.0.0.1:6379", as: "db1:9"}
	for _, c := range []struct{ bound, setting, want string }{
		{"10.0.0.1:26379", "", "db1:26379"},
		{"[::]:26379", "", "db1:26379"},
		{"10.0.1.1:26379", "", "10.0.1.1:26379"},
		{"10.0.0.1:26379", "outside", "outside:26379"},
		{"10.0.0.1:26379", "outside:1", "outside:1"},
		{"10.0.0.1:26379", "[fd00::1]", "[fd00::1]:26379"},
		{"10.0.0.1:26379", "fd00::1", "[fd00::1]:26379"},
	} {
		if got := clients.sibling(c.bound, c.setting); got != c.want {
			t.Errorf("%s with the setting %q is announced as %s, want %s", c.bound, c.setting, got, c.want)
		}
	}
}
