package sizing

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func automatic() Settings {
	return Settings{MemoryLimit: Auto, CacheRows: Auto, CacheBlocks: Auto, DiskReserve: Auto, MaxClients: 10_000}
}

func large() Machine {
	return Machine{Cores: 32, MemoryBytes: 256 * gb, DiskBytes: 8 * tb, Files: 1 << 20}
}

func TestManualShowsTheSizes(t *testing.T) {
	size := func(n int64) string {
		if n < gb {
			return fmt.Sprintf("%d MB", n/mb)
		}
		return fmt.Sprintf("%.3g GB", float64(n)/gb)
	}
	settings := automatic()
	settings.Tier = true
	var lines []string
	for _, m := range []Machine{{2, 8 * gb, 100 * gb, 65536}, {8, 64 * gb, tb, 65536}, large()} {
		s := For(m, settings)
		for i, row := range [][2]any{
			{"Cores", m.Cores}, {"Memory", size(m.MemoryBytes)}, {"Disk", fmt.Sprint(m.DiskBytes/gb, " GB")}, {"File limit", m.Files},
			{"`memory.limit`", size(s.MemoryLimit)}, {"`cache.rows`", size(s.CacheRows)}, {"`cache.blocks`", size(s.CacheBlocks)},
			{"Each of three memtables", size(s.MemtableBytes)}, {"Cache of long collections", size(s.ElementBytes)},
			{"Cache for scans of long collections", size(s.WindowBytes)},
			{"Cache of large strings", size(s.LargeStringBytes)}, {"LRU or LFU table, at most", size(s.UsesBytes)},
			{"Open tables", s.OpenTables}, {"Compactions", s.Compactions}, {"Eviction workers", s.Evictors}, {"Expiry workers", s.Expirers},
			{"Parts of the write buffer", s.BufferParts}, {"Extra workers for each peer's messages", s.LinkLanes}, {"Disk reads for peers", s.ReadAheads},
			{"Tier reads", s.Tier.Reads}, {"Tier transfers", s.Tier.Transfers},
		} {
			if i == len(lines) {
				lines = append(lines, fmt.Sprintf("| %s |", row[0]))
			}
			lines[i] += fmt.Sprintf(" %v |", row[1])
		}
	}
	page, err := os.ReadFile("../../../docs/capacity.md")
	if want := strings.Join(lines, "\n"); !strings.Contains(string(page), "---|\n"+want+"\n\n") {
		t.Errorf("docs/capacity.md (error: %v) needs these rows:\n%s", err, want)
	}
}

func TestMemtable(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Machine, *Settings)
		wantMB int64
	}{
		"many cores":       {func(m *Machine, _ *Settings) { m.Cores = 1024 }, 128},
		"two cores":        {func(m *Machine, _ *Settings) { m.Cores = 2 }, 32},
		"no memory limit":  {func(_ *Machine, s *Settings) { s.MemoryLimit = 0 }, 128},
		"shared machine":   {func(_ *Machine, s *Settings) { s.MemoryLimit = 4 * gb }, 64},
		"low memory limit": {func(_ *Machine, s *Settings) { s.MemoryLimit = 256 * mb }, 14},
		"small reserve":    {func(_ *Machine, s *Settings) { s.DiskReserve = 64 * mb }, 32},
		"small disk":       {func(m *Machine, _ *Settings) { m.DiskBytes = gb }, 10},
		"embedded":         {func(_ *Machine, s *Settings) { s.Embedded, s.CacheBlocks = true, 16*mb }, 4},
	} {
		m, s := large(), automatic()
		c.change(&m, &s)
		if got := For(m, s).MemtableBytes; got != c.wantMB*mb {
			t.Errorf("%s: %d MB, want %d", name, got/mb, c.wantMB)
		}
	}
}

func TestElementCacheFollowsTheLimit(t *testing.T) {
	for limit, want := range map[int64]int64{128 * mb: 8 * mb, gb: 32 * mb, 0: 256 * mb} {
		if got := For(large(), Settings{MemoryLimit: limit}).ElementBytes; got != want {
			t.Errorf("a limit of %d MB: %d MB, want %d", limit/mb, got/mb, want/mb)
		}
	}
}

func TestScansFollowTheLimit(t *testing.T) {
	for _, limit := range []int64{128 * mb, 256 * mb, 512 * mb, gb, 16 * gb} {
		s := For(large(), Settings{MemoryLimit: limit})
		walk := min(walkBytes, walkBytes*s.WindowBytes/(32*mb))
		if all := s.WindowBytes + int64(s.Walks)*walk; all > limit/4 || s.Walks < 2 {
			t.Errorf("a limit of %d MB: the windows and %d walks take %d MB", limit/mb, s.Walks, all/mb)
		}
	}
}

func TestReadAheadFollowsTheLimit(t *testing.T) {
	for limit, want := range map[int64]int64{128 * mb: 2 * mb, 256 * mb: 10 * mb, 512 * mb: 20 * mb, 0: 20 * mb} {
		if got := For(large(), Settings{MemoryLimit: limit, Tier: true}).Tier.ReadAheadBytes; got != want {
			t.Errorf("a limit of %d MB: %d MB, want %d", limit/mb, got/mb, want/mb)
		}
	}
}

func TestLinkLanes(t *testing.T) {
	for cores, want := range map[int]int{1: 0, 4: 0, 5: 2, 32: 16, 128: 32} {
		if got := For(Machine{Cores: cores}, automatic()).LinkLanes; got != want {
			t.Errorf("%d cores: %d lanes, want %d", cores, got, want)
		}
	}
}

func TestAdviceEndsTheShortage(t *testing.T) {
	m, s := Machine{Cores: 32, MemoryBytes: 64 * gb, DiskBytes: 16 * tb, Files: 12_000}, automatic()
	better := For(m, s).Shortage(Data{Tables: 25_000, TableBytes: 5 * tb})
	if better.FileLimit == 0 || better.CacheBlocks == 0 {
		t.Fatalf("5 TB fit: %+v", better)
	}
	m.Files, s.CacheBlocks = int(better.FileLimit), better.CacheBlocks
	if left := For(m, s).Shortage(Data{Tables: 50_000, TableBytes: 10 * tb}); left != (Shortage{}) {
		t.Errorf("after %+v, twice the data needs %+v", better, left)
	}
}

func TestLackingFiltersAreAShortage(t *testing.T) {
	s := For(Machine{Cores: 2, MemoryBytes: 8 * gb, Files: 100_000}, automatic())
	fitting := Data{IndexBytes: s.CacheBlocks * 3 / 4, MoreIndexBytes: s.CacheRows * 3 / 4}
	if got := s.Shortage(fitting); got != (Shortage{}) {
		t.Errorf("filters that fit need %+v", got)
	}
	fitting.LackingBytes = 1
	if got := s.Shortage(fitting); got.CacheBlocks < 4*fitting.IndexBytes {
		t.Errorf("filters that do not fit need %+v", got)
	}
}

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
