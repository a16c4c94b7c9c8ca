package conf

import "testing"

func TestClientMemory(t *testing.T) {
	s, _ := Lookup("maxmemory-clients")
	for _, tc := range []struct {
		text           string
		memory         int64
		shown          string
		total, ceiling int64
	}{
		{"auto", 1 * gb, "134217728", 128 * mb, 512 * mb},
		{"auto", 64 * mb, "8388608", 8 * mb, 65 * mb},
		{"auto", 0, "0", 0, 0},
		{"10%", 1000 * mb, "10%", 100 * mb, 100 * mb},
		{"10%", 0, "10%", 0, 0},
		{"0%", 1 * gb, "0", 0, 0},
		{"0", 1 * gb, "0", 0, 0},
		{"100mb", 0, "104857600", 100 * mb, 100 * mb},
		{"5", 1 * gb, "5", 128 * kb, 128 * kb},
	} {
		c := Default()
		c.MemoryLimit = tc.memory
		if err := s.Set(&c, tc.text); err != nil {
			t.Fatal(err)
		}
		total, ceiling := c.ClientMemoryLimits()
		if shown := s.RedisText(c); shown != tc.shown || total != tc.total || ceiling != tc.ceiling {
			t.Errorf("%+v: shown as %s, total %d, ceiling %d", tc, shown, total, ceiling)
		}
	}
	for _, text := range []string{"101%", "1.5%", "-1", "-1%", "%", ""} {
		if s.Set(new(Default()), text) == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}
