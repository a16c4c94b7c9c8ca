package sizing

import "testing"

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
		if got := For(Machine{Files: c.limit}, Settings{MaxClients: c.clients}).OpenTables; got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}

func TestSentinelPortHasFilesOfItsOwn(t *testing.T) {
	f := For(Machine{Files: 21_100}, Settings{MaxClients: 10_000, Sentinel: true}).Files
	if f.ConnectionFiles != 20_000 || f.MostClients != 15_000 || f.OpenTables != 1000 {
		t.Errorf("%+v", f)
	}
}
