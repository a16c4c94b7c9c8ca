//go:build blackbox

package migrate

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const someKeys = "--prefix in: --exclude-prefix in:tmp --db 0:3 --db 20:0"

func TestSelectedKeysAreFollowed(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t, "--databases", "32"))
	s.source.do(0, "", "MSET in:leaves 1 enters 2 in:tmp 3 in:deleted 4 in:moved 5 in:lost 6; SADD set x; SADD in:set y")
	s.source.do(3, "", "MSET in:arrives 7 in:stays 8")
	s.source.do(20, "", "SET in:flushed 9")
	s.once(false, "no database 20", "")
	s.follow(strings.Fields(someKeys)...)
	s.source.do(20, "", "FLUSHDB")
	s.source.do(0, "", `RENAME in:leaves left; RENAME enters in:entered; INCR in:entered; DEL in:deleted in:tmp; MSET in:new 1 new 2;
		SUNIONSTORE in:union set in:set; SUNIONSTORE union in:set; COPY in:moved in:copy DB 20; MOVE in:moved 20; MOVE in:lost 3`)
	s.source.do(3, "", "MOVE in:arrives 0; FLUSHDB; SET in:late 1; SWAPDB 3 30")
	s.finish()
	expect := func() {
		t.Helper()
		s.expect(3, "MGET in:entered in:new in:arrives", "[3 1 7]")
		s.expect(3, "SCARD in:union", "2")
		s.expect(0, "MGET in:moved in:copy", "[5 5]")
		if keys := photograph(s.target, nil).keys; len(keys) != 7 {
			t.Errorf("the target has %v", keys)
		}
	}
	expect()
	if n := s.snapshots(); n != "1" {
		t.Errorf("the source made %s snapshots", n)
	}
	s.once(false, "other choices (--db 0:3 --db 20:0 --prefix", "--overwrite --db 0:3")
	s.beside(s.source).once(false, "would also delete", "--flush "+someKeys)

	comparison := append([]string{"compare", s.url, s.target.url()}, strings.Fields(someKeys)...)
	s.target.do(3, "", "MSET in:extra 1 unselected 1")
	expectRun(t, true, "Compared 7 keys", append(comparison, "--merge")...)
	s.target.do(0, "", "INCR in:copy")
	expectRun(t, false, "(extra 1, value 1)", comparison...)
	s.once(true, "Compared 7 keys", "--scan --flush "+someKeys)
	expect()
}

func TestSelectedKeysOfAnAOF(t *testing.T) {
	t.Parallel()
	s := &story{t: t, target: newSite(t, harness.StartRondo(t, harness.Options{}).Clients)}
	run := func(success bool, says, commands string) {
		t.Helper()
		expectRun(t, success, says, append([]string{"import", fileWith(t, aofOf(commands)), "--to", s.target.url()}, strings.Fields(someKeys)...)...)
	}
	for _, command := range []string{"RENAME a in:b", "SELECT 1; MOVE in:b 0", "SWAPDB 0 1", "EVAL return 0", "SORT in:l BY w* STORE in:b"} {
		run(false, "cannot be limited to the selected keys", "SET in:a 1; "+command)
	}
	run(true, "complete", `MSET in:a 1 b 2 in:c 3 in:d 4 in:e 5; DEL b in:c; INCR in:a; INCR in:tmp; COPY in:a copy; MOVE in:d 20; MOVE in:e 3;
		SELECT 3; FLUSHDB; TS.ADD in:doc 1 1`)
	s.expect(3, "KEYS *", "[in:a]")
	s.expect(3, "GET in:a", "2")
	s.expect(0, "KEYS *", "[in:d]")
}

func TestUnsupportedKeysAreSkippedAndListed(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newStory(t, newSite(t, harness.StartRedisProgram(t, testenv.Server(t, "REDIS_8"), "--repl-diskless-sync-delay", "0", "--dir", dir).Addr))
	listed := func(s *story, want string) {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(s.state, "skipped.txt"))
		must(t, err)
		var names []string
		for line := range strings.Lines(string(text)) {
			names = append(names, strings.Split(line, `"`)[1])
		}
		slices.Sort(names)
		if strings.Join(names, " ") != want {
			t.Errorf("want %s in the list:\n%s", want, text)
		}
	}
	s.source.do(0, "", "MSET plain 1 replaced 2; VADD v1 VALUES 2 1 2 e; ARINSERT array 1 1.5 ab a-string-that-is-longer; ARSET array 100000 x; SAVE")
	s.once(false, "add --skip-unsupported", "")
	s.follow("--skip-unsupported")
	s.source.do(0, "", "VADD v2 VALUES 2 1 2 e; RENAME v1 replaced; SET v1 text")
	s.finish()
	s.expect(0, "MGET plain replaced v1", "[1 <nil> text]")
	listed(s, "array replaced v1 v2")
	s.once(false, "other choices", "--overwrite")
	expectRun(t, false, "3 keys differ", "compare", s.url, s.target.url())
	expectRun(t, true, `Skipped: db 0 "v2" has the type "vectorset"`, "compare", s.url, s.target.url(), "--skip-unsupported")

	file := []string{"import", filepath.Join(dir, "dump.rdb"), "--to", s.target.url(), "--merge"}
	expectRun(t, true, "Keys: 1,", append(file, "--prefix", "plain", "--db", "0:1")...)
	s.expect(1, "KEYS *", "[plain]")
	expectRun(t, false, "already in use", append(file, "--skip-unsupported")...)
	expectRun(t, true, `Skipped: db 0 "array"`, append(file, "--skip-unsupported", "--db", "0:2")...)
	scan := s.beside(s.source)
	scan.once(true, "skipped: 3.", "--scan --flush --skip-unsupported")
	scan.expect(0, "EXISTS replaced", "0")
	listed(scan, "array replaced v2")
}

func TestWayBackIntoARunningServer(t *testing.T) {
	t.Parallel()
	node := newSite(t, harness.StartRondo(t, harness.Options{}).Clients)
	node.do(0, "", "HSET h a 1 b 2; HEXPIRE h 100000 FIELDS 1 a; XADD s 1 f "+strings.Repeat("x", 16378)+
		"; XADD s 2 f v; XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >")
	old := storyInto(node, startSource(t, "--databases", "32"))
	storyInto(old.target, node).once(false, "--to-redis copies from Rondo", "--to-redis --flush")
	old.target.do(0, "", "SET kept 1")
	old.once(false, "not empty", "--to-redis")
	if !old.target.hasFieldTTLs() {
		old.once(false, "need Redis 7.4", "--to-redis --merge")
	}
	old.once(true, "No key differs", "--to-redis --merge --flush --exclude-prefix h --db 0:20")
	old.expect(0, "KEYS *", "[kept]")
	old.expect(20, "XLEN s", "2")
	for _, name := range []string{"REDIS_8", "VALKEY"} {
		s := storyInto(node, newSite(t, harness.StartRedisProgram(t, testenv.Server(t, name)).Addr))
		node.do(0, "", "SET gone 1")
		s.once(true, "No key differs", "--to-redis")
		node.do(0, "", "DEL gone; HINCRBY h b 1")
		s.once(true, "No key differs", "--to-redis --overwrite")
		check(photograph(node, nil), s.target, name)
	}
}
