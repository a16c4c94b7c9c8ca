package node

import (
	"testing"

	"github.com/rondokv/rondo/conf"
)

func TestKeptFiles(t *testing.T) {
	for _, c := range []struct{ limit, store int }{
		{40, 30}, {128, 96}, {256, 104}, {1024, 256}, {4096, 1024}, {65536, 1100}, {1 << 30, 1100},
	} {
		if got := keptFiles(c.limit); got != c.store {
			t.Errorf("of %d open files the store keeps %d, want %d", c.limit, got, c.store)
		}
	}
}

func TestTableFiles(t *testing.T) {
	for _, c := range []struct{ limit, clients, want int }{{1024, 768, 156}, {11_100, 10_000, 1000}, {15_100, 10_000, 4000}, {1 << 20, 10_000, 128_000}} {
		if got := tableFiles(c.limit, c.clients); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestSentinelPortHasFilesOfItsOwn(t *testing.T) {
	cfg := conf.Default()
	cfg.Sentinel = "on"
	cfg.MaxClients = mostClients(cfg)
	if all := mostConnections(cfg); all <= cfg.MaxClients || all > connectionFiles(cfg) {
		t.Errorf("%d connections with maxclients %d and %d files", all, cfg.MaxClients, connectionFiles(cfg))
	}
}
