//go:build blackbox

package migrate

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/scancopy"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const smallDocument = `{"z":1.0,"a":{"y":[1,"é",null],"b":{}}}`

// fillModules writes four keys: a small and a large key of each type.
func fillModules(s *site) {
	var members, items strings.Builder
	for i := range 1500 {
		fmt.Fprintf(&members, `"m%d":"%0200d",`, i, i)
		fmt.Fprint(&items, " item", i)
	}
	s.do(0, "", "JSON.SET doc $ "+smallDocument+"; PEXPIREAT doc "+farAway+"; JSON.SET doc:large $ {"+members.String()+`"n":1};`+
		"BF.RESERVE filter:empty 0.001 500; BF.RESERVE filter 0.01 5000000; BF.MADD filter"+items.String())
}

func (s *story) expectModules() {
	s.t.Helper()
	s.expect(0, "JSON.GET doc", smallDocument)
	s.expect(0, "PEXPIRETIME doc", farAway)
	s.expect(0, "JSON.OBJLEN doc:large", "1501")
	s.expect(0, "BF.MEXISTS filter item0 item1499 other", "[1 1 0]")
	s.expect(0, "BF.CARD filter", "1500")
	expectRun(s.t, true, "Compared 4 keys", "compare", s.url, s.target.url())
}

func (s *story) expectSkipped(key string) {
	s.t.Helper()
	list, err := os.ReadFile(filepath.Join(s.state, "skipped.txt"))
	if !strings.Contains(string(list), fmt.Sprintf(`%q has the type "MBbloom--"`, key)) {
		s.t.Errorf("the skipped keys lack %s: %s, %v", key, list, err)
	}
}

func TestModulesBetweenRondoServers(t *testing.T) {
	t.Parallel()
	node := harness.StartRondo(t, harness.Options{})
	s := newStory(t, newSite(t, node.Forward))
	fillModules(s.source)
	s.once(true, "Compared 4 keys", "--skip-unsupported")
	s.expectModules()
	s.target.do(0, "", "JSON.SET doc $.z 1; JSON.SET doc:large $.n 2; BF.ADD filter other; BF.ADD filter:empty other")
	expectRun(t, false, "(value 4)", "compare", s.url, s.target.url())

	expectRun(t, true, "done", "admin", "backup", "monday", "--addr", node.Admin)
	backup := filepath.Join(node.Dir, "backups", "monday")
	expectRun(t, true, "Keys restored: 4", "backup", "restore-keys", backup, "--to", s.target.url(), "--prefix", "doc", "--prefix", "f", "--replace")
	s.expectModules()
	if testing.Short() {
		testenv.SkipPart(t, "a cluster and exports", "runs only without -short")
		return
	}
	cluster := newSite(t, harness.StartRing(t, 4, harness.Options{}).Nodes[0].Forward)
	storyInto(s.source, cluster).once(true, "Compared 4 keys", "")
	for _, from := range [][2]string{{"--from", s.url}, {"--backup", backup}, {"--from", cluster.url()}} {
		file := filepath.Join(t.TempDir(), "dump.rdb")
		expectRun(t, false, `" of database 0: it is a Bloom filter`, "export", from[0], from[1], "--for", "redis8", file)
		expectRun(t, true, `left out the Bloom filter "filter:empty"`, "export", from[0], from[1], "--for", "redis8", "--skip-filters", file)
		expectRun(t, true, `left out the Bloom filter "filter"`, "import", file, "--to", s.target.url(), "--flush")
		s.expect(0, "DBSIZE", "2")
		expectRun(t, true, `left out the JSON document "doc:large"`, "export", from[0], from[1], "--force", "--skip-json", file)
		expectRun(t, true, `left out the JSON document "doc"`, "import", file, "--to", s.target.url(), "--flush")
		s.expect(0, "EXISTS doc doc:large filter", "1")
		expectRun(t, true, "has Bloom filters (2)", "export", from[0], from[1], "--force", file)
		expectRun(t, true, "complete", "import", file, "--to", s.target.url(), "--flush")
		s.expectModules()
	}
}

// The file has a filter of RedisBloom and a document of RedisJSON, and then commands on both.
func TestModulesOfAnAOF(t *testing.T) {
	t.Parallel()
	const preamble = "REDIS0012\x07\x04seen\x81\x30\x16\xe5\xa2\x89\xbe\xf8\x04\x02\x01\x05\x04bits\x00" +
		"\x07\x03doc\x81\x45\xe2\x52\x38\xdf\x91\x2c\x03\x05\x07{\"n\":1}\x00\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	s := &story{t: t, target: newSite(t, harness.StartRondo(t, harness.Options{}).Clients)}
	commands := aofOf("BF.ADD seen x; BF.MADD later x y; JSON.NUMINCRBY doc $.n 2; JSON.MSET doc $.a [] out $ 1")
	file, to := fileWith(t, append([]byte(preamble), commands...)), s.target.url()
	expectRun(t, false, `key "seen" in database 0: Rondo does not support the module type MBbloom--`, "import", file, "--to", to)
	expectRun(t, false, `BF.MADD of key "later" in database 0: a Bloom filter`, "import", file, "--to", to, "--exclude-prefix", "seen")
	expectRun(t, true, `Skipped: db 0 "later"`, "import", file, "--to", to, "--skip-unsupported", "--exclude-prefix", "out")
	s.expect(0, "KEYS *", "[doc]")
	s.expect(0, "JSON.GET doc", `{"n":3,"a":[]}`)
}

// The file has a document as Redis 8.8 saves it, and then commands that only Redis 8.8 logs.
func TestDocumentsOfRedis88(t *testing.T) {
	t.Parallel()
	const preamble = "REDIS0014\x07\x03doc\x81\x45\xe2\x52\x38\xdf\x91\x2c\x04\x05\x0d\xa2\x61z\xd8\x54\x42\xb1\x5c\x61a\xf9\x40\x00\x00" +
		"\xff\x00\x00\x00\x00\x00\x00\x00\x00"
	s := &story{t: t, target: newSite(t, harness.StartRondo(t, harness.Options{}).Clients)}
	commands := aofOf("JSON.MSET doc $.gone.b 1 doc $.b 2; JSON.SET doc $.c [1,0.3] FPHA FP16 NX; JSON.SET doc $.d 4 FORMAT JSON")
	expectRun(t, true, "complete", "import", fileWith(t, append([]byte(preamble), commands...)), "--to", s.target.url())
	s.expect(0, "JSON.GET doc", `{"z":[300.25],"a":2.0,"b":2,"c":[1.0,0.300048828125],"d":4}`)
}

// Redis prints a narrow float with fewer digits than it stores. Here a proxy answers JSON.GET from a second document.
func TestLargeDocumentsAreComparedByTheirStoredNumbers(t *testing.T) {
	t.Parallel()
	source := newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
	target := newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
	start := ` $ {"padding":"` + strings.Repeat("x", 300<<10) + `","v":`
	source.do(0, "", "JSON.SET doc"+start+"[0.300048828125]}; JSON.SET txt"+start+"[0.3]}")
	printing := rewritingProxy(t, source, func(name string, args [][]byte) {
		if name == "JSON.GET" {
			copy(args[1], "txt")
		}
	})
	target.do(0, "", "JSON.SET doc"+start+"[0.300048828125]}")
	expectRun(t, true, "Compared 1 key", "compare", printing, target.url(), "--prefix", "doc")
	target.do(0, "", "JSON.SET doc $.v [0.31]")
	expectRun(t, false, `"doc"`, "compare", printing, target.url(), "--prefix", "doc")
}

// The tested servers lack RedisJSON. A renamed HSET takes the same arguments as JSON.SET, and is replicated under that name.
func TestDocumentsAreFollowed(t *testing.T) {
	t.Parallel()
	s := newStory(t, startSource(t, "--rename-command", "HSET", "JSON.SET"))
	s.follow("--no-compare")
	s.source.do(0, "", "JSON.SET doc $ {}; JSON.SET doc $.a 1; RENAME doc done")
	s.reaches(0, "done")
	s.expect(0, "JSON.GET done", `{"a":1}`)
}

func TestRedisKeepsItsKeysIfTheCopyCannotSucceed(t *testing.T) {
	t.Parallel()
	node := newSite(t, harness.StartRondo(t, harness.Options{}).Clients)
	s := storyInto(node, startSource(t))
	s.target.do(0, "", "SET old 1")
	node.do(0, "", "SET plain 1; BF.ADD filter x")
	s.once(false, `key "filter" in database 0: it is a Bloom filter`, "--to-redis --flush")
	node.do(0, "", "DEL filter")
	node.do(2, "", "JSON.SET doc $ {}")
	s.once(false, `key "doc" in database 2: the target lacks the JSON type`, "--to-redis --flush")
	s.once(false, "the target is not empty", "--to-redis") // the refused runs have not begun an import
	s.expect(0, "KEYS *", "[old]")

	s.once(true, "skipped: 1", "--to-redis --flush --skip-unsupported")
	s.expect(0, "KEYS *", "[plain]")
	expectRun(t, true, `"doc"`, "compare", node.url(), s.target.url(), "--skip-unsupported")
	expectRun(t, false, `"doc"`, "compare", node.url(), s.target.url())
	node.do(2, "", "DEL doc; SET later 1")
	s.once(true, "Compared 2 keys", "--to-redis --flush")
}

func TestModulesToKvrocksAndBack(t *testing.T) {
	t.Parallel()
	kvrocks := startKvrocks(t)
	node := newSite(t, harness.StartRondo(t, harness.Options{}).Clients)
	fillModules(node)
	storyInto(node, startSource(t)).once(false, "the target lacks the JSON type", "--to-redis --prefix doc")
	storyInto(node, startSource(t)).once(false, `" in database 0: it is a Bloom filter`, "--to-redis --prefix filter")
	out := storyInto(node, startSource(t))
	out.once(true, "skipped: 2", "--to-redis --skip-unsupported --prefix filter")
	out.expectSkipped("filter")

	// Kvrocks stands in for a Redis with JSON. The command accepts no such target, so the test calls its copier.
	_, err := scancopy.Run(t.Context(), open(t, node.url()), open(t, kvrocks.url()), scancopy.Options{Skip: func(selection.Unsupported) {}})
	must(t, err)

	kvrocks.do(0, "", "BF.ADD seen x")
	back := newStory(t, kvrocks)
	back.once(false, `key "seen" in database 0 has the type "MBbloom--"`, "")
	back.once(true, "Compared 2 keys", "--flush --skip-unsupported")
	back.expectSkipped("seen")
	expectRun(t, true, "Compared 2 keys", "compare", node.url(), back.target.url(), "--prefix", "doc")
}
