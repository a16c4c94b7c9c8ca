//go:build blackbox

package migrate

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// expectRun runs the program, which must print a text.
func expectRun(t *testing.T, success bool, text string, args ...string) {
	t.Helper()
	out, err := rondo(args...).CombinedOutput()
	if (err == nil) != success || !strings.Contains(string(out), text) {
		t.Fatalf("rondo %s: %v, want %q:\n%s", strings.Join(args, " "), err, text, out)
	}
}

func fileWith(t *testing.T, data []byte) string {
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, data, 0o600))
	return path
}

// rewritingProxy returns the URL of a proxy that may change the bytes of arguments, but not their lengths.
func rewritingProxy(t *testing.T, s *site, rewrite func(name string, args [][]byte)) string {
	return "redis://" + startCommandProxy(t, s.addrs[0], func(name string, _ int, args [][]byte) commandFault {
		rewrite(name, args)
		return faultNone
	}).addr
}

func TestCompleteImportRunsAgainOnlyWithAFlag(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	for _, mode := range []string{"--once", "--scan"} {
		s.state = t.TempDir()
		s.source.do(0, "order", "SET K open")
		s.start(mode, "--flush")
		s.ends(true, "The import is complete")
		s.target.do(0, "order", "SET K paid; SET new 1")
		s.source.do(0, "", "FLUSHALL; SET late 1")
		for _, again := range []string{"--once", "--scan", "--no-compare"} {
			s.start(again)
			s.ends(false, "add --overwrite")
		}
		s.expect(0, "MGET order new", "[paid 1]")
		s.start(mode, "--overwrite")
		s.ends(true, "The import is complete")
		s.expect(0, "KEYS *", "[late]")
		s.target.do(0, "late", "DEL K") // an empty target can be in use too
		s.start(mode)
		s.ends(false, "add --overwrite")
	}
}

func TestOneRunUndoesWritesAfterACompleteImport(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	s.source.do(0, "", "MSET changed 1 deleted 2")
	s.follow()
	s.importer.Kill()
	s.start("--once", "--flush")
	s.ends(true, "Resuming")
	const writes = "MSET changed 0 extra 0; DEL deleted"
	for _, run := range []struct{ flags, says string }{
		{"--once --flush --no-compare", "with a new copy"},
		{"--once --overwrite", "comparing again"},
		{"--scan --overwrite", "run the same command again."},
		{"--scan --flush --no-compare", "without --flush"},
		{"--once --flush", "with a new copy"},
	} {
		s.target.do(0, "", writes)
		s.start(strings.Fields(run.flags)...)
		s.ends(true, run.says)
		s.expect(0, "MGET changed deleted extra", "[1 2 <nil>]")
	}
	s.target.do(0, "", writes)
	s.follow("--overwrite")
	s.finish()
	s.expect(0, "MGET changed deleted extra", "[1 2 <nil>]")
}

func TestReplicaWithoutItsMasterIsNoSource(t *testing.T) {
	t.Parallel()
	master := startSource(t, "--repl-ping-replica-period", "3600")
	host, port, _ := strings.Cut(master.addrs[0], ":")
	s := newStory(t, startSource(t, "--replicaof", host, port))
	master.do(0, "k", "SET K 1")
	s.follow("--no-compare")
	// The link is up, but the master is silent, as after a network has split.
	must(t, s.importer.Signal(os.Interrupt))
	s.awaitOutput("Waiting until it hears from its master")
	master.do(0, "", "CONFIG SET requirepass changed; CLIENT KILL TYPE replica")
	s.ends(false, "has lost its master")
	s.start("--scan")
	s.ends(false, "has lost its master")
	expectRun(t, false, "has lost its master", "check", s.url)
	_, err := compare.Run(t.Context(), open(t, s.url), open(t, s.target.url()), compare.Options{})
	if !errors.Is(err, endpoint.ErrCutOff) {
		t.Errorf("the comparison returned %v", err)
	}
	s.source.do(0, "", "REPLICAOF NO ONE")
	s.start("--once")
	s.ends(true, "The import is complete")
}

func TestEvictionFailsTheImport(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t))
	testenv.FullOnly(t, "a cluster", func() {
		s.target = newSite(t, harness.StartRing(t, 3, harness.Options{}).Nodes[0].Forward)
		infos, err := open(t, s.target.url()).NodeInfos(t.Context())
		if err != nil || len(infos) != 3 {
			t.Fatalf("%d nodes have answered: %v", len(infos), err)
		}
	})
	var commands []string
	for i := range 100 {
		commands = append(commands, fmt.Sprint("SET k", i, " ", strings.Repeat("v", 2000)))
	}
	script := strings.Join(commands, "; ")
	s.source.do(0, "", script)
	s.target.do(0, "", "CONFIG SET maxmemory 100kb maxmemory-policy allkeys-lru")
	file := fileWith(t, aofOf(script))
	expectRun(t, false, "the target evicts keys", "import", file, "--to", s.target.url())
	expectRun(t, true, "does not keep all keys", "import", file, "--to", s.target.url(), "--flush", "--allow-eviction")
	s.start("--once", "--no-compare", "--flush")
	s.ends(false, "the target evicts keys")
	await(t, "the eviction", func() bool { return s.target.client(0, 0).DBSize(t.Context()).Val() <= 52 })
	s.target.do(0, "", "CONFIG SET maxmemory 0")
	s.start("--once", "--no-compare")
	s.ends(true, "with a new copy")
	expectRun(t, true, "Compared 100 keys", "compare", s.url, s.target.url())
	s.start("--once", "--no-compare", "--overwrite")
	s.ends(true, "Resuming")
}

func TestFilesLoseNoKeysSilently(t *testing.T) {
	t.Parallel()
	target := newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
	// A string, and a hash with a template, as Redis 8.10 stores it.
	file := fileWith(t, []byte("REDIS0015\xf2\x00\x01\x01f\x00\x01s\x01v\x20\x01h\x00\x01v\xff\x00\x00\x00\x00\x00\x00\x00\x00"))
	lossy := rewritingProxy(t, target, func(name string, args [][]byte) {
		if name == "SET" {
			copy(args[1], "h")
		}
	})
	expectRun(t, false, "the target has only 1 keys", "import", file, "--to", lossy)
	expectRun(t, true, "Keys: 2", "import", file, "--to", target.url(), "--flush")
	expectRun(t, true, "commands: 2", "import", fileWith(t, aofOf("FLUSHALL; SET a 1")), "--to", target.url(), "--merge")
	// Redis 8.10 logs HIMPORT as RESTORE without a checksum.
	restore := aofOf("RESTORE logged 0 \x1f\x01\x01\x01f\x01v\x0f\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	expectRun(t, true, "commands: 1", "import", fileWith(t, restore), "--to", target.url(), "--merge")
	for _, key := range []string{"h", "logged"} {
		value := target.client(0, 0).HGet(t.Context(), key, "f").Val()
		if value != "v" {
			t.Errorf("the field of %s is %q", key, value)
		}
	}
}

func TestComparisonDoesNotTrustWhatTheCopyTrusts(t *testing.T) {
	t.Parallel()
	source, target := startPair(t)
	source.do(3, "", "SET a 1; SET b 2")
	importThrough := func(success bool, text string, rewrite func(name string, args [][]byte)) {
		t.Helper()
		target.do(0, "", "FLUSHALL")
		expectRun(t, success, text, "import", rewritingProxy(t, source, rewrite), "--to", target.url(), "--scan", "--state", t.TempDir())
	}
	importThrough(true, "Compared 2 keys", func(name string, args [][]byte) {
		if name == "INFO" && bytes.Equal(args[len(args)-1], []byte("keyspace")) {
			copy(args[1], "no-count")
		}
	})
	importThrough(false, "SCAN did not list", func(name string, args [][]byte) {
		if name == "SCAN" {
			copy(args[2], "match") // instead of count
		}
	})
	importThrough(false, `"b": the value is "2" at the source`, func(name string, args [][]byte) {
		if name == "DUMP" {
			copy(args[1], "a")
		}
	})
	target.do(0, "", "FLUSHALL")
	expectRun(t, false, "cannot be selected", "compare", source.restrictedURL("select"), target.url())
}
