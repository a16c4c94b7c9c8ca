package bench

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/test/testseed"
)

// TestPopsFindFullKeys looks that each key has as many elements when a turn begins.
func TestPopsFindFullKeys(t *testing.T) {
	t.Parallel()
	o := compareOptions(t)
	o.Requests = 10 * o.Keys // so that the keys end a turn
	p := startRedis(t)
	s := &side{Host: Host{server: Server{Name: "redis"}, proc: p}, o: &o, pool: load.NewPool(load.Options{Seed: 1, ValueMax: o.ValueSize}), loaded: map[string]bool{}}
	t.Cleanup(s.leave)
	c := redis.NewClient(&redis.Options{Addr: p.addr()})
	t.Cleanup(func() { _ = c.Close() })
	rounds := testseed.Size(3, 2)
	for command, count := range map[Command]string{SPop: "SCARD", RPop: "LLEN", ZPopMin: "ZCARD"} {
		cell, keys := Cell{command, 16}, o.row(command).space.keys
		if err := s.enter(t.Context(), cell); err != nil {
			t.Fatal(err)
		}
		for round := range rounds {
			sample, err := s.measure(t.Context(), cell)
			if err != nil {
				t.Fatal(err)
			}
			if err := p.thaw(); err != nil {
				t.Fatal(err)
			}
			if sample.Operations != keys {
				t.Errorf("%s: %d operations on %d keys", command, sample.Operations, keys)
			}
			for i := range keys {
				key := string(load.AppendKey(nil, o.row(command).space.prefix, i))
				if n, err := c.Do(t.Context(), count, key).Int(); err != nil || n != elementsEach-1 {
					t.Fatalf("%s: after turn %d %s has %d elements: %v", command, round, key, n, err)
				}
			}
		}
		s.leave()
	}
}

// TestCompareWithOlderServer has a server that lacks a command sit out its cell.
func TestCompareWithOlderServer(t *testing.T) {
	t.Parallel()
	o := compareOptions(t)
	o.Servers[0].Args = append(o.Servers[0].Args, "--rename-command", "HSET", "")
	o.Only, o.Rounds, o.Duration = []string{"hget/16", "get/1"}, 1, 10*time.Millisecond
	var out bytes.Buffer
	r, err := Compare(t.Context(), o, &out)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range r.Servers {
		for j, c := range s.Cells {
			if known := i == 1 || j == 0; c.Unknown == known || (len(c.Samples) > 0) != known {
				t.Errorf("%s %s: %+v", s.Name, c.Cell, c)
			}
		}
	}
	if strings.Contains(out.String(), "NaN") {
		t.Error(out.String())
	}
}
