package conf

import (
	"net/netip"
	"strings"
	"testing"
)

func TestDefaultName(t *testing.T) {
	var networks []netip.Prefix
	for _, p := range []string{"127.0.0.1/8", "192.0.2.7/24", "10.0.0.1/24", "10.0.0.2/24", "fd00::1/64", "fd00::2/64"} {
		networks = append(networks, netip.MustParsePrefix(p))
	}
	for _, c := range []struct{ host, bound, want string }{
		{"db1.example.com", "0.0.0.0:6379", "db1"},
		{"db1", "10.0.0.1:6379", "db1"},
		{"db1", "127.0.0.1:7001", "db1-7001"},
		{"db1", "10.0.0.2:6379", "db1-10.0.0.2"},
		{"db1", "127.0.0.2:7001", "db1-127.0.0.2-7001"},
		{"db1", "[fd00::2]:6379", "db1-fd00--2"},
		{"", "127.0.0.1:6379", "node"},
		{"(my pc)", "127.0.0.1:6379", "my-pc-"},
		{strings.Repeat("h", 64), "127.0.0.1:7001", strings.Repeat("h", 58) + "-7001"},
	} {
		if got := defaultName(c.host, netip.MustParseAddrPort(c.bound), networks); got != c.want || !isLabel(got) {
			t.Errorf("%q at %s: %q, want %q", c.host, c.bound, got, c.want)
		}
	}
}

func TestNameSetting(t *testing.T) {
	for name, valid := range map[string]bool{"": true, "db-1.eu_a": true, "all": false, "-x": false, "a b": false, "h:1": false, "a=b": false, strings.Repeat("n", 64): false} {
		c := Default()
		c.Name = name
		if err := c.Validate(); (err == nil) != valid {
			t.Errorf("%q: %v", name, err)
		}
	}
}
