package conf

import (
	"strings"
	"testing"
)

func TestSentinelAddresses(t *testing.T) {
	for _, c := range []struct{ listen, sentinel, want string }{
		{"127.0.0.1:50000", Default().Sentinel, "off "},
		{"127.0.0.1:6379", "on", "127.0.0.1:26379 127.0.0.1:27379"},
		{"127.0.0.1:0", "on", "127.0.0.1:0 127.0.0.1:0"},
		{"127.0.0.1:6379", "[::1]:5000", "[::1]:5000 [::1]:6000"},
		{"127.0.0.1:50000", "on", "set --sentinel host:port"},
		{"127.0.0.1:45000", "on", "the Sentinel port + 1000 is above 65535"},
		{"127.0.0.1:6379", "127.0.0.1:5379", "listen has this one"},
	} {
		cfg := Default()
		cfg.Listen, cfg.Sentinel = c.listen, c.sentinel
		cfg, err := cfg.Resolve(Machine{})
		if got := cfg.Sentinel + " " + cfg.SentinelData; got != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("listen %s, sentinel %s: %q, %v; want %q", c.listen, c.sentinel, got, err, c.want)
		}
	}
}

func TestSentinelReplicaAddress(t *testing.T) {
	for _, c := range []struct {
		cfg  Config
		want string // the address, or a part of the error
	}{
		{Config{SentinelData: "127.0.0.1:27379"}, "127.0.0.1:28379"},
		{Config{SentinelData: "127.0.0.1:0"}, "127.0.0.1:0"},
		{Config{SentinelData: ":65000"}, "above 65535"},
		{Config{SentinelData: ":65000", SentinelReplica: ":5"}, ":5"},
		{Config{SentinelData: ":27379", SentinelDataAdvertise: "db1"}, ":28379"},
		{Config{SentinelData: ":27379", SentinelDataAdvertise: "db1:1"}, "sentinel-replica-advertise must be set"},
		{Config{SentinelData: ":27379", SentinelDataAdvertise: "db1:1", SentinelReplicaAdvertise: "db1:2"}, ":28379"},
		{Config{SentinelData: ":27379", SentinelDataAdvertise: "db1:1", SentinelReplica: Off}, Off},
	} {
		got, err := c.cfg.SentinelReplicaAddress()
		if got != c.want && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%q, %v; want %q", got, err, c.want)
		}
	}
}
