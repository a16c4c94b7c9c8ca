//go:build blackbox

package migrate

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// beside returns another import into the same target.
func (s *story) beside(source *site) *story { return storyInto(source, s.target) }

func storyInto(source, target *site) *story {
	return &story{t: source.t, source: source, target: target, url: source.url(), state: source.t.TempDir()}
}

// once runs the import to its end.
func (s *story) once(success bool, text, flags string) {
	s.t.Helper()
	s.start(strings.Fields("--once " + flags)...)
	s.ends(success, text)
}

// reaches waits until the target has a key, while the importer must be running.
func (s *story) reaches(db int, key string) {
	s.t.Helper()
	await(s.t, "the key "+key, func() bool {
		return s.importer.Exited() || s.target.client(0, db).Exists(s.t.Context(), key).Val() == 1
	})
	if s.importer.Exited() {
		s.t.Fatalf("the importer has ended:\n%s", s.output())
	}
}

// Both sources write to database 0 of the ring. The second source's other databases are renumbered.
func TestTwoServersMoveInAndBack(t *testing.T) {
	if testing.Short() {
		t.Skip("takes minutes: make migrate")
	}
	const seconds = 5 // of writes before and after each kill
	keys, rate := harness.Number(t, "MIGRATE_KEYS", 200_000, 0)/2, harness.Number(t, "MIGRATE_RATE", 1000, 0)/2
	d := data{families: max(keys/familySize, 10), elements: max(keys/5, 6000)}
	began := time.Now()
	lap := func(format string, args ...any) {
		t.Logf("%5.1f s: %s", time.Since(began).Seconds(), fmt.Sprintf(format, args...))
	}
	nodes := harness.StartRing(t, 3, harness.Options{}).Nodes
	flags := [2][]string{{"--merge"}, {"--merge", "--db", "0,1:3,2:4,15:5"}}
	places := [2][16]int{{1: 1, 2: 2, 15: 15}, {1: 3, 2: 4, 15: 5}}
	var imports [2]*story
	var writers [2]*writer
	for i := range imports {
		d.prefix = fmt.Sprint("app", i, ":")
		imports[i] = storyInto(startSource(t, "--repl-backlog-size", "64mb"), newSite(t, nodes[i].Forward))
		d.fill(imports[i].source)
		writers[i] = startWriter(imports[i].source, d, rate, 10)
		imports[i].start(flags[i]...)
	}
	for i, s := range imports {
		s.awaitOutput("following:")
		for _, then := range []func(){func() { s.importer.Kill(); s.follow(flags[i]...) }, func() {}} {
			goal := writers[i].writes.Load() + int64(seconds*rate)
			await(t, "more writes", func() bool { return t.Failed() || writers[i].writes.Load() >= goal })
			then()
		}
	}
	for _, w := range writers {
		w.stop()
	}
	stopped := time.Now()
	lap("each importer was killed once during %d and %d writes", writers[0].writes.Load(), writers[1].writes.Load())
	for _, s := range imports {
		s.finish()
		if n := s.snapshots(); n != "1" {
			t.Errorf("the importer did not resume: the source made %s snapshots", n)
		}
	}
	await(t, "the short TTLs to lapse", func() bool { return time.Since(stopped) > shortTTL })
	want := &picture{keys: map[place]content{}}
	for i, s := range imports {
		part := photograph(s.source, nil)
		want.libraries = part.libraries
		for at, c := range part.keys {
			want.keys[place{places[i][at.db], at.key}] = c
		}
	}
	if n := len(want.keys); n < d.families*familySize*3/2 {
		t.Fatalf("the sources have only %d keys", n)
	}
	ring := newSite(t, nodes[2].Forward)
	check(want, ring, "the ring")
	lap("none of %d keys differs in the ring", len(want.keys))
	back := storyInto(ring, startSource(t))
	back.once(true, "No key differs", "--to-redis")
	check(want, back.target, "the running Redis")
	lap("none differs in the running Redis")
}

func TestMergeNeverChangesTheOtherKeys(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t, "--enable-debug-command", "yes"))
	s.target.do(0, "", "SET other 1; SADD others x")
	s.target.do(1, "", "SET other 1")
	loadLibrary(s.target, "add", "1")
	others := photograph(s.target, nil)
	s.source.do(0, "", "SET a 1; SADD set y; RPUSH popped 1")
	s.follow("--merge")

	s.source.do(0, "", "DEL a other; SUNIONSTORE union set others; LPOP popped; FUNCTION FLUSH")
	loadLibrary(s.source, "add", "1")
	s.source.do(0, "", "SET moved 1; MOVE moved 1")
	s.reaches(0, "union")
	s.reaches(1, "moved")
	s.expect(0, "SMEMBERS union", "[y]")

	s.target.do(0, "", "SET popped free") // the name is free again
	s.source.do(0, "", "FLUSHDB; SET b 1")
	s.reaches(0, "b")
	s.expect(0, "EXISTS set union a", "0")
	s.expect(0, "GETDEL popped", "free")
	s.expect(1, "EXISTS moved", "1")

	s.source.do(0, "", "SWAPDB 0 1")
	s.reaches(1, "b")
	s.expect(0, "EXISTS b", "0")
	s.source.do(0, "", "DEBUG CHANGE-REPL-ID; CLIENT KILL TYPE replica")
	s.ends(false, "replace the keys of this import")
	s.once(false, "other choices (--merge)", "--flush")
	s.follow("--merge", "--flush")

	s.source.do(0, "", "INCRBY other 5")
	s.ends(false, `key "other" in database 0: the name is already in use`)
	s.source.do(0, "", "FLUSHALL")
	s.once(true, "No key differs", "--merge")
	check(others, s.target, "the target")
}

func TestMergeStopsAtANameThatIsInUse(t *testing.T) {
	t.Parallel()
	first := newStory(t, startSource(t))
	first.target.do(0, "", "SET k theirs")
	loadLibrary(first.target, "add", "1")
	others := photograph(first.target, nil)
	for _, flags := range []string{"--merge", "--merge --scan"} {
		s := first.beside(first.source)
		loadLibrary(s.source, "add", "2")
		s.once(false, "load the same code on both sides", flags)
		for _, value := range []string{"SET k ours", "SETRANGE k 5000000 large"} {
			s.source.do(0, "", "FUNCTION FLUSH; "+value)
			s.once(false, `key "k" in database 0: the name is already in use`, flags)
		}
		s.source.do(0, "", "DEL k; SET mine 1")
		s.once(true, "Compared 1 key", flags)
		s.source.do(0, "", "DEL mine")
		s.once(true, "Compared 0 keys", flags+" --overwrite")
		check(others, s.target, "the target")
	}
}

// Without CONFIG, an import can neither set the target's mode nor find the node's id on the forwarding port.
func TestMergeResumesAsAUserWithMoreRights(t *testing.T) {
	t.Parallel()
	s := storyInto(startSource(t), newSite(t, harness.StartRondo(t, harness.Options{}).Forward))
	restricted := " --to " + s.target.restrictedURL("config")
	s.source.do(0, "", "SET a 1")
	s.once(true, "Compared 1 key", "--merge"+restricted)
	s.source.do(0, "", "SET b 2")
	s.once(true, "Compared 2 keys", "--merge --overwrite")
	s.once(true, "Compared 2 keys", "--merge --overwrite"+restricted)

	s.target.do(0, "", "FLUSHALL; CONFIG SET import.mode none; SET a theirs")
	s.once(false, "into data that was replaced since", "--merge --overwrite")
	s.expect(0, "GET a", "theirs")
}

func TestExclusiveImportsAndMergesKeepApart(t *testing.T) {
	t.Parallel()
	first := newStory(t, startSource(t))
	second := first.beside(startSource(t))
	first.source.do(0, "", "SET a 1")
	second.source.do(0, "", "SET b 2")
	first.follow()
	second.once(false, "has not finished on this target", "--merge")
	first.finish()
	second.once(true, "No key differs", "--merge")
	for _, flags := range []string{"--overwrite", "--flush"} {
		first.once(false, "holds merged sources", flags)
	}
	first.expect(0, "MGET a b", "[1 2]")

	first.target.do(0, "", "FLUSHALL")
	first.follow("--flush")
	first.target.do(0, "", "CONFIG SET import.mode merge; SET b 2")
	first.source.do(0, "", "FLUSHALL")
	first.ends(false, "taken the target over")
	first.expect(0, "GET b", "2")
}
