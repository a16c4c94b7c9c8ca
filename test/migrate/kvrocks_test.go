//go:build blackbox

package migrate

import (
	"fmt"
	"os"
	"slices"
	"testing"

	precheck "github.com/rondokv/rondo/migrate/check"
	"github.com/rondokv/rondo/test/harness"
)

func startKvrocks(t *testing.T) *site {
	if testing.Short() && os.Getenv("KVROCKS") == "" {
		t.Skip("make migrate installs Kvrocks and runs it")
	}
	return newSite(t, harness.StartKvrocks(t).Addr)
}

// Kvrocks counts no keys unasked, ignores SELECT, has types of its own, and can neither dump nor measure some types.
func TestImportFromKvrocks(t *testing.T) {
	t.Parallel()
	s := newStory(t, startKvrocks(t))
	b := s.source.batch()
	for i := 1; i <= 2500; i++ {
		b.script(0, "", fmt.Sprintf("SET key%d v; XADD events %[1]d-1 f v; HSET hash f%[1]d v; RPUSH list %[1]d; SADD set m%[1]d; ZADD zset %[1]d.1 m%[1]d", i))
	}
	b.script(0, "events", "XGROUP CREATE K g 0; XGROUP CREATE K idle $; XREADGROUP GROUP g bob COUNT 1100 STREAMS K >; XREADGROUP GROUP g ann COUNT 2 STREAMS K >; XDEL K 7-1")
	b.script(0, "", "SETBIT bits 100 1; SET brief v PXAT "+farAway)
	b.mustSend()

	r, text := runCheck(t, s.url)
	if r.Import.Method != precheck.Scan || r.Sampled != precheck.DefaultSample || len(r.WillNotWork) > 0 ||
		!slices.Contains(subjectsOf(r.NotChecked), "Number of keys") {
		t.Errorf("the check:\n%s", text)
	}
	expectRun(t, false, "missing 2507", "compare", s.url, s.target.url())
	s.start()
	s.ends(true, "Compared 2,507 keys")
	for command, want := range map[string]string{
		"DBSIZE": "2507", "GET key2500": "v", "HLEN hash": "2500", "LINDEX list 2499": "2500", "SCARD set": "2500", "ZCOUNT zset 7.1 7.1": "1",
		"BITPOS bits 1": "100", "PEXPIRETIME brief": farAway, "XLEN events": "2499", "XPENDING events g": "[1102 1-1 1102-1 [[ann 2] [bob 1100]]]",
	} {
		s.expect(0, command, want)
	}
	s.expect(1, "DBSIZE", "0")

	s.source.do(0, "", "DEL key1; XADD events 9000-1 f v")
	s.target.do(1, "key2", "SET K v")
	s.start("--overwrite")
	s.ends(true, "Compared 2,506 keys")
	s.expect(0, "XLEN events", "2500")
	s.expect(1, "DBSIZE", "0")

	s.source.do(0, "doc", "JSON.SET K $ 1")
	expectRun(t, false, `"doc": the key is missing`, "compare", s.url, s.target.url())
	s.start("--overwrite")
	s.ends(true, "Compared 2,507 keys")
	s.expect(0, "JSON.GET doc", "1")
}
