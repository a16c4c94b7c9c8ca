package bench

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/bench/load"
	"github.com/rondokv/rondo/bench/raw"
)

// TestStringCells runs commands at both depths and counts what the server holds then: what each did, and nothing of the one before.
func TestStringCells(t *testing.T) {
	t.Parallel()
	o := compareOptions(t)
	o.Keys, o.Requests, o.WarmUp = 20, 500, 0 // 2500 requests of each command reach every key
	s := &side{Host: NewHost(o.TempDir, 0, o.Servers[0]), o: &o, pool: load.NewPool(load.Options{ValueMax: largeSize}), loaded: map[string]bool{}}
	t.Cleanup(func() { _ = s.end() })
	if err := s.start(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		command    Command
		keys, ttls int
	}{
		{GetMiss, 20, 0}, {SetEx, 20, 20}, {IncrNew, 2520, 0}, {Expire, 20, 20}, {SetNXEx, 2520, 2500}, {Get10K, 21, 0}, {Del, 1, 0}, {Set10K, 21, 0},
	} {
		for _, cell := range cellsOf(c.command) {
			err := s.enter(t.Context(), cell)
			if err == nil {
				_, err = s.measure(t.Context(), cell)
			}
			if err = errors.Join(err, s.proc.thaw()); err != nil {
				t.Fatalf("%s: %v", cell, err)
			}
			s.leave()
		}
		want := fmt.Sprintf("keys=%d,expires=%d,", c.keys, c.ttls)
		if info, err := ask(s.proc.addr(), "INFO keyspace"); !strings.Contains(info, want) {
			t.Errorf("after %s: %q, %v; want %s", c.command, info, err, want)
		}
	}
}

func TestCellsRefuseOtherReplies(t *testing.T) {
	o, p := compareOptions(t), startRedis(t)
	client, err := raw.Dial([]string{p.addr()}, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	pool := load.NewPool(load.Options{ValueMax: largeSize})
	for c, spoil := range map[Command]string{GetMiss: "SET %s 1", IncrNew: "SET %s 10", SetNXEx: "SET %s 1", Get10K: "SET %s 1", Expire: "DEL %s", Del: "DEL %s"} {
		key := string(load.AppendKey(nil, o.row(c).space.prefix, newRequests(c, o.Options, pool).nextKey()))
		if _, err := ask(p.addr(), fmt.Sprintf(spoil, key)); err != nil {
			t.Fatal(err)
		}
		res, err := client.Run(t.Context(), raw.Load{Requests: []raw.Requests{newRequests(c, o.Options, pool)}, Pipeline: 1, Count: 1})
		if err != nil || !errors.Is(res.Check(), raw.ErrReplies) {
			t.Errorf("%s after %q: %v, %v", c, spoil, err, res.Check())
		}
	}
}

func TestLargeWritesAreBounded(t *testing.T) {
	s := side{o: &CompareOptions{Options: Options{Rounds: 8}}}
	if l := s.load(Cell{Set10K, 16}, 0, 1); l.Count*8 != largeMost {
		t.Errorf("%d requests a turn", l.Count)
	}
}

func TestMeanCPUWeighsByOperations(t *testing.T) {
	if got := meanCPU([]Sample{{Operations: 300, CPUPerOp: 1}, {Operations: 100, CPUPerOp: 9}}); got != 3 {
		t.Errorf("mean %v, want 3", got)
	}
}
