//go:build blackbox

package migrate

import (
	"errors"
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/compare"
	"github.com/rondokv/rondo/migrate/scancopy"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

func copyByScan(t *testing.T, url string, target *site, update bool) scancopy.Summary {
	t.Helper()
	summary, err := scancopy.Run(t.Context(), open(t, url), open(t, target.url()), scancopy.Options{Update: update})
	must(t, err)
	return summary
}

func TestScanCopyAndUpdate(t *testing.T) {
	t.Parallel()
	var hosted []string
	for _, name := range []string{"CONFIG", "DEBUG", "MEMORY", "OBJECT", "CLIENT", "SYNC", "PSYNC", "KEYS"} {
		hosted = append(hosted, "--rename-command", name, "")
	}
	for name, start := range map[string]func(*testing.T) *site{
		"hosted":  func(t *testing.T) *site { return newSite(t, harness.StartRedis(t, hosted...).Addr) },
		"cluster": func(t *testing.T) *site { return startCluster(t) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			source, target := start(t), newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
			data{families: 50, elements: 3000, cluster: source.cluster()}.fill(source)
			first := copyByScan(t, source.url(), target, false)
			want := photograph(source, nil)
			check(want, target, "the first copy")
			if keys := int64(len(want.keys)); first.Scanned != keys || first.Copied != keys || first.Libraries != 2 {
				t.Errorf("%d keys: %+v", keys, first)
			}
			if len(first.Notes) != 1 || !strings.Contains(first.Notes[0], data{}.large().key("events")) {
				t.Errorf("want only the note on the consumers of the large stream: %q", first.Notes)
			}

			var differing int64
			for _, p := range plantAll(source, target, false) {
				if p.cause != same && p.cause != compare.Extra {
					differing++
				}
			}
			target.do(5, "stale", "SET K 1")
			loadLibrary(source, "add", "4")
			loadLibrary(target, "stale", "1")
			second := copyByScan(t, source.url(), target, true)
			check(photograph(source, nil), target, "the updated copy")
			if second.Copied != differing || second.Deleted != 2 || second.Libraries != 1 {
				t.Errorf("want %d keys copied, 2 deleted and 1 library: %+v", differing, second)
			}
		})
	}
}

func TestScanCopySaysWhatIsForbidden(t *testing.T) {
	t.Parallel()
	source, target := startPair(t)
	source.do(0, "a", "SET K 1 PXAT "+farAway)
	loadLibrary(target, "kept", "1")
	summary := copyByScan(t, source.restrictedURL("function", "pexpiretime"), target, true)
	if summary.Copied != 1 || len(summary.Notes) != 1 || !strings.Contains(summary.Notes[0], "FUNCTION") {
		t.Errorf("%+v", summary)
	}
	got := photograph(target, nil)
	if text := got.keys[place{0, "a"}].text; len(got.libraries) != 1 || !strings.Contains(text, "expires 40000000") && !strings.Contains(text, "expires 39999999") {
		t.Errorf("%+v", got)
	}
	_, err := scancopy.Run(t.Context(), open(t, source.restrictedURL("dump")), open(t, target.url()), scancopy.Options{})
	if !errors.Is(err, scancopy.ErrNoDump) {
		t.Error(err)
	}
}

func TestScanCopySaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	source := newSite(t, harness.StartRedisProgram(t, testenv.Server(t, "REDIS_8")).Addr)
	target := newSite(t, harness.StartRondo(t, harness.Options{}).Forward)
	source.do(0, "orders", "XADD K IDMP producer 1 * a b")
	if notes := copyByScan(t, source.url(), target, false).Notes; len(notes) != 1 || !strings.Contains(notes[0], "orders") {
		t.Errorf("%q", notes)
	}
}

func TestEntriesThatXNACKHasReleased(t *testing.T) {
	t.Parallel()
	s := newStory(t, newSite(t, harness.StartRedisProgram(t, testenv.Server(t, "REDIS_8"), "--repl-diskless-sync-delay", "0").Addr))
	for key, value := range map[string]string{"small": "v", "large": strings.Repeat("v", 200<<10)} {
		s.source.do(0, "", strings.NewReplacer("KEY", key, "VALUE", value).Replace("XADD KEY 1-1 f VALUE; XADD KEY 2-1 f VALUE; XADD KEY 3-1 f VALUE;"+
			"XGROUP CREATE KEY g 0; XREADGROUP GROUP g ann STREAMS KEY >; XNACK KEY g FAIL IDS 1 3-1; XNACK KEY g FATAL IDS 1 1-1"))
	}
	for _, flags := range []string{"--flush", "--flush --scan"} {
		s.once(true, "Compared 2 keys", flags)
		for _, key := range []string{"small", "large"} {
			s.expect(0, "XPENDING "+key+" g", "[3 1-1 3-1 [[ann 1]]]")
			s.expect(0, "XAUTOCLAIM "+key+" g bob 3600000 0 JUSTID", "[0-0 [1-1 3-1] []]")
		}
	}
}
