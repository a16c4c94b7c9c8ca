package script

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func mustCache(t *testing.T, e *Engine, source string, from origin) *Script {
	t.Helper()
	s, bad := e.load(source, from)
	if bad != "" {
		t.Fatal(bad)
	}
	return s
}

// Two clients compile one script at once: it counts once.
func TestSameScriptAtOnce(t *testing.T) {
	e := newTestEngine(Options{})
	first := mustCache(t, e, "return 1", sent)
	_, before := e.Cached()
	second, _ := newTestEngine(Options{}).compile("return 1")
	if e.scripts.add(second, sent) != first {
		t.Error("the second script replaced the first")
	}
	if n, bytes := e.Cached(); n != 1 || bytes != before {
		t.Errorf("%d scripts of %d bytes, want 1 of %d", n, bytes, before)
	}
}

func TestEviction(t *testing.T) {
	const limit = 20_000
	e := newTestEngine(Options{})
	e.scripts = newCache(limit, limit)
	idle, busy := mustCache(t, e, "return 'idle'", sent), mustCache(t, e, "return 'busy'", sent)
	pinned, promoted := mustCache(t, e, "return 'loaded'", loaded), mustCache(t, e, "return 'both'", sent)
	mustCache(t, e, promoted.Source, loaded)
	mustCache(t, e, pinned.Source, sent)
	flood := func(from origin) {
		for i := range 1000 {
			mustCache(t, e, fmt.Sprint("return ", i), from)
			if e.Find(strings.ToUpper(busy.Hash)) != busy {
				t.Fatal("a script in use was evicted")
			}
		}
		if _, bytes := e.Cached(); bytes > 2*limit {
			t.Errorf("the cache takes %d bytes", bytes)
		}
	}
	flood(sent)
	if e.Find(idle.Hash) != nil || e.Find(pinned.Hash) == nil || e.Find(promoted.Hash) == nil {
		t.Error("EVAL must evict the idle script from EVAL, and none from SCRIPT LOAD")
	}
	flood(loaded)
	if e.Find(pinned.Hash) != nil {
		t.Error("SCRIPT LOAD evicts nothing")
	}
	if large := mustCache(t, e, "return '"+strings.Repeat("x", limit)+"'", sent); e.Find(large.Hash) == nil {
		t.Error("a script that is larger than the limit is not found after its EVAL")
	}
	e.Flush()
	if n, bytes := e.Cached(); n != 0 || bytes != 0 {
		t.Errorf("after a flush: %d scripts of %d bytes", n, bytes)
	}
}

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

// The size that the cache counts is near the memory that it keeps.
func TestCachedSizeIsReal(t *testing.T) {
	for name, c := range map[string]struct {
		scripts int
		code    string
	}{
		"tiny":      {5000, ""},
		"calls":     {100, strings.Repeat("redis.call('set', KEYS[1], ARGV[1] + 1) ", 200)},
		"functions": {100, strings.Repeat("t = function() end ", 200)},
	} {
		e, before := newTestEngine(Options{}), liveHeap()
		for i := range c.scripts {
			mustCache(t, e, fmt.Sprint(c.code, "return ", i), sent)
		}
		kept := liveHeap() - before
		if _, counted := e.Cached(); kept > counted*5/4 || counted > kept*2 {
			t.Errorf("%s: the cache counts %d bytes and keeps %d", name, counted, kept)
		}
	}
}
