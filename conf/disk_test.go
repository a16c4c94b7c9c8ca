package conf

import "testing"

func TestFeedLimit(t *testing.T) {
	for _, c := range []struct{ setting, maxMemory, disk, want int64 }{
		{Auto, 0, 10 * gb, gb}, {Auto, 1000 * mb, 10 * gb, 100 * mb}, {Auto, 20 * gb, 10 * gb, gb}, {Auto, 10 * gb, 0, gb},
		{Auto, mb, gb, 8 * mb}, {Auto, 0, 0, 0}, {5 * gb, mb, gb, 5 * gb},
	} {
		cfg := Config{FeedMaxBytes: c.setting, MaxMemory: c.maxMemory}
		if got := cfg.DiskLimits(c.disk).Feed; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}

func TestOnlyDefaultsFollowTheDisk(t *testing.T) {
	const atStart, later = 1200 * mb, 50 * gb
	auto := Default()
	auto.FeedDB = 15
	auto.MaxMemory = tb
	small := DiskLimits{Reserve: 64 * mb, Hints: 120 * mb, Feed: 120 * mb, Outbox: 100 * mb}
	fixed := auto // with the values that auto has at the start
	fixed.DiskReserve = small.Reserve
	fixed.HintsMaxBytes = small.Hints
	fixed.FeedMaxBytes = small.Feed
	fixed.OutboxMaxBytes = small.Outbox
	for cfg, want := range map[*Config]DiskLimits{&auto: {Reserve: 512 * mb, Hints: 5 * gb, Feed: 5 * gb, Outbox: gb}, &fixed: small} {
		running, err := cfg.Resolve(Machine{MemoryBytes: gb, DiskBytes: atStart})
		if err != nil {
			t.Fatal(err)
		}
		if got := running.DiskLimits(atStart); got != small {
			t.Errorf("at the start: %+v, want %+v", got, small)
		}
		if got := running.DiskLimits(later); got != want {
			t.Errorf("on the larger disk: %+v, want %+v", got, want)
		}
	}
}
