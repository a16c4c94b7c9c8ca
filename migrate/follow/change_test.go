package follow

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/test/testsource"
)

func classified(t *testing.T, line string) *change {
	t.Helper()
	c := &change{db: 1, args: bytes.Fields([]byte(line))}
	if err := c.classify(selection.Selection{}); err != nil {
		t.Fatalf("%s: %v", line, err)
	}
	return c
}

func TestChangeKnowsItsKeys(t *testing.T) {
	for line, want := range map[string]string{ // the written keys, and the probes
		"INCR k":                      "[{1 k}] []",
		"xgroup SETID k g 1-1":        "[{1 k}] []",
		"MSET a 1 b 2":                "[{1 a} {1 b}] []",
		"JSON.SET k $ 1":              "[{1 k}] []",
		"PEXPIREAT k 5":               "[{1 k}] [[PTTL k]]",
		"LMOVE a b LEFT RIGHT":        "[{1 a} {1 b}] [[EXISTS a]]",
		"RENAME a b":                  "[{1 a} {1 b}] [[EXISTS a]]",
		"SUNIONSTORE d a b":           "[{1 d}] [[EXISTS a b]]",
		"SORT a LIMIT 0 1 STORE d":    "[{1 d}] [[EXISTS a]]",
		"MOVE k 4":                    "[{1 k} {4 k}] [[EXISTS k]]",
		"COPY db d REPLACE DB 2":      "[{1 d} {2 d}] [[EXISTS db]]",
		"XTRIM k MAXLEN = 5 LIMIT 10": "[{1 k}] []",
	} {
		c := classified(t, line)
		if got := fmt.Sprint(c.written, c.probes()); got != want || c.kind != keyed {
			t.Errorf("%s: kind %d, %s; want %s", line, c.kind, got, want)
		}
	}
	for _, line := range []string{"TS.ADD k 1 1", "BF.ADD k x"} {
		if c := classified(t, line); c.kind != foreign {
			t.Errorf("%s has kind %d", line, c.kind)
		}
	}
	if err := (&change{args: bytes.Fields([]byte("SWAPDB 0 1"))}).classify(selection.Selection{}); !errors.Is(err, ErrNeedsSnapshot) {
		t.Errorf("SWAPDB: %v", err)
	}
}

func TestRepliesShowAKeyThatExpiredEarly(t *testing.T) {
	ints := func(numbers ...int64) (all []any) {
		for _, n := range numbers {
			all = append(all, n)
		}
		return all
	}
	for _, c := range []struct {
		line    string
		probed  []any
		reply   any
		certain bool
	}{
		{"PEXPIREAT k 5", ints(100), int64(1), true},
		{"PEXPIREAT k 5", ints(0), int64(0), false},
		{"PEXPIREAT k 5", ints(-1), int64(1), false},
		{"PERSIST k", nil, int64(1), true},
		{"PERSIST k", nil, int64(0), false},
		{"HPEXPIREAT k 5 FIELDS 2 a b", []any{ints(9, 9), int64(2)}, ints(1, 1), true},
		{"HPEXPIREAT k 5 FIELDS 2 a b", []any{ints(9, 0), int64(5000)}, ints(1, -2), false},
		{"HPEXPIREAT k 5 FIELDS 2 a b", []any{ints(9, -1), int64(2)}, ints(1, 1), false},
		{"HPEXPIREAT k 5 FIELDS 2 a b", []any{ints(9, -1), int64(5000)}, ints(1, 1), true},
		{"SUNIONSTORE d a b", ints(2), int64(7), true},
		{"SUNIONSTORE d a b", ints(1), int64(7), false},
		{"SORT a STORE d", ints(1), int64(7), true},
		{"SORT a GET price:* STORE d", ints(1), int64(7), false},
		{"SORT a by nosort STORE d", ints(1), int64(7), false},
		{"SET k ex PXAT 5", nil, "OK", true},
		{"SET k v XX", nil, nil, false},
		{"SET k v EX 5", nil, "OK", false},
		{"RESTORE k 5 x ABSTTL", nil, "OK", true},
		{"RESTORE k 5 x", nil, "OK", false},
	} {
		if got := classified(t, c.line).certain(c.probed, c.reply); got != c.certain {
			t.Errorf("%s with probes %v and reply %v: certain is %v", c.line, c.probed, c.reply, got)
		}
	}
}

func TestChangesThatShareKeysKeepTheirOrder(t *testing.T) {
	var run []change
	for _, line := range []string{"INCR a", "INCR b", "PUBLISH c 1", "INCR free", "INCR d", "RENAME b d", "PUBLISH e 1", "MOVE a 2", "COPY d a"} {
		run = append(run, *classified(t, line))
	}
	moved := classified(t, "INCR a")
	moved.keys[0].DB = 2
	if got := fmt.Sprint(divide(append(run, *moved))); got != "[[0 1 4 5 7 8 9] [] [2 6] [3] [] [] [] []]" {
		t.Errorf("connections %s", got)
	}
}

func TestCommandsOnSkippedKeysAreNotSent(t *testing.T) {
	target, err := endpoint.Open(t.Context(), endpoint.Endpoint{Addr: testsource.Start(t, func(args []string) (string, bool) {
		if slices.Contains(args, "skipped") {
			t.Errorf("the target got %q", args)
		}
		if args[0] == "HELLO" {
			return testsource.Unknown, false
		}
		return "+OK\r\n", false
	})})
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	f := New(Options{
		Target: target.Shards()[0], Status: &Status{},
		Skip: func(selection.Unsupported) {}, Skipped: func(db int, key string) bool { return db == 1 && key == "skipped" },
	}, Position{}, 0)
	run := []change{*classified(t, "SETBIT skipped 7 1"), *classified(t, "SUNIONSTORE union other skipped"), *classified(t, "SADD other a")}
	if err := f.replay(t.Context(), run); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(f.stale.oldest(3)); got != "[{1 skipped} {1 union}]" {
		t.Errorf("the keys to copy are %s", got)
	}
}

func TestCopyOfASetWithMemberTTLsIsUnsupported(t *testing.T) {
	for value, want := range map[string]bool{"\x02\x01\x01a": false, "\x23": true} {
		payload := string(rdb.AppendFooter([]byte(value), 0, 17))
		var k keyCopy
		err := k.parse([]any{payload, int64(-1), nil, []any{"master", int64(9), nil}, "set"}, false)
		if err != nil || k.unsupported() != want {
			t.Errorf("%q has the type %q: %v", value, k.typeName, err)
		}
	}
}
