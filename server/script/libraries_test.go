package script

import (
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
)

func library(name, code string) string {
	return "#!lua name=" + name + "\n" + code + "\nredis.register_function('" + name + "', function() return 1 end)"
}

func mustLoad(t *testing.T, l *Libraries, source string) {
	t.Helper()
	if _, err := l.Load(source, true); err != nil {
		t.Fatal(err)
	}
}

func wantNames(t *testing.T, l *Libraries, want string) {
	t.Helper()
	var names []string
	for _, lib := range l.All() {
		names = append(names, lib.Name)
	}
	if got := strings.Join(names, " "); got != want {
		t.Errorf("libraries %q, want %q", got, want)
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

// One of these deletions makes the catalog purge its tombstones.
func TestEveryDeletionCanBeRepeated(t *testing.T) {
	l := newTestEngine(Options{}).Libraries().Repeatable()
	for i := range 300 {
		name := fmt.Sprint("f", i)
		mustLoad(t, l, library(name, ""))
		if err := errors.Join(l.Delete(name), l.Delete(name)); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
}

func TestRestore(t *testing.T) {
	from, l := newTestEngine(Options{}).Libraries(), newTestEngine(Options{}).Libraries()
	mustLoad(t, from, library("a", ""))
	mustLoad(t, from, library("b", ""))
	mustLoad(t, l, library("b", ""))
	mustLoad(t, l, library("c", ""))
	wantError(t, l.Restore(from.Dump(), RestoreAppend), "ERR Library b already exists")
	mustLoad(t, l, library("c", "redis.register_function('A', function() end)"))
	wantError(t, l.Restore(from.Dump(), RestoreReplace), "ERR Function a already exists")
	wantNames(t, l, "b c")
	if err := l.Restore(from.Dump(), RestoreFlush); err != nil {
		t.Fatal(err)
	}
	wantNames(t, l, "a b")
}

func TestEndlessLibraryReplacesNothing(t *testing.T) {
	e := newTestEngine(Options{})
	mustLoad(t, e.Libraries(), library("a", ""))
	e.SetLimits(Limits{Time: time.Nanosecond, Memory: 1 << 20})
	_, err := e.Libraries().Load(library("a", "while true do end"), true)
	wantError(t, err, "ERR Error registering functions: ERR FUNCTION LOAD timeout")
	if _, f := e.Libraries().find("a"); f == nil {
		t.Error("the function is gone")
	}
}

// Only FUNCTION LOAD has the short limit: a slow library that is stored or restored keeps working.
func TestLoadTimeout(t *testing.T) {
	source := library("a", "for i = 1, 4 do redis.log(0, 'the clock is read here') end")
	from := newTestEngine(Options{}).Libraries()
	mustLoad(t, from, source)
	now := int64(0)
	e := newTestEngine(Options{Now: func() int64 { now += int64(loadTimeout / 3); return now }})
	_, err := e.Libraries().Load(source, false)
	wantError(t, err, string(errLoadTimeout))
	if err := e.Libraries().Restore(from.Dump(), RestoreAppend); err != nil {
		t.Fatal(err)
	}
	if got := runner(e)("fcall", "a", "0"); got.Int != 1 {
		t.Errorf("the function returns %v", got)
	}
	_, err = e.Libraries().Load(library("a", "no Lua"), false)
	wantError(t, err, "ERR Library 'a' already exists")
}

func TestRegisteredFunctionsCountAsMemory(t *testing.T) {
	e := newTestEngine(Options{})
	e.SetLimits(Limits{Time: time.Minute, Memory: 1 << 20})
	_, err := e.Libraries().Load(library("a", "for i = 1, 20 do redis.register_function(('f'):rep(1e5)..i, function() end) end"), false)
	wantError(t, err, "ERR the script took more")
}

// A stored library that hits the time limit on a busy node is not lost there.
func TestFailedLibraryIsLoadedAgain(t *testing.T) {
	records := catalog.New(catalog.Options{})
	mustLoad(t, newTestEngine(Options{Catalog: records}).Libraries(), library("a", "for i = 1, 200000 do end"))
	now, step := int64(0), int64(time.Hour)
	l := newTestEngine(Options{Catalog: records, Now: func() int64 { now += step; return now }}).Libraries()
	if _, f := l.find("a"); f != nil {
		t.Fatal("the time limit did not apply")
	}
	wantNames(t, l, "a")
	now, step = now+int64(retryAfter), 0
	if _, f := l.findAnywhere("a"); f == nil {
		t.Error("the library was not loaded again")
	}
}

// storedSet was written by the last version without a catalog. It has the library shop, with the function price.
const storedSet = "18f4a81f203b0c8ef5404a23216c7561206e616d653d73686f700a72656469732e72656769737465725f66756e63" +
	"74696f6e28277072696365272c2066756e6374696f6e28292072657475726e20343220656e64290a001ea5f693277ddc5a"

func TestSetOfPreviousVersion(t *testing.T) {
	set, err := hex.DecodeString(storedSet)
	if err != nil {
		t.Fatal(err)
	}
	l := newTestEngine(Options{}).Libraries()
	wantError(t, l.ImportSet(set[:len(set)-1]), "read a set")
	if err := l.ImportSet(set); err != nil {
		t.Fatal(err)
	}
	if _, f := l.find("price"); f == nil {
		t.Fatal("the function of the set is missing")
	}
	if err := l.Delete("shop"); err != nil {
		t.Fatal(err)
	}
	if err := l.ImportSet(set); err != nil { // as at each start
		t.Fatal(err)
	}
	wantNames(t, l, "")
}
