package check

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/testsource"
)

// facts returns a master of Redis 7 that lets the import follow, with more fields of INFO, each as name:value.
func facts(info ...string) *master {
	m := &master{addr: "m", info: endpoint.Info{"redis_version": "7.0.0", "# Commandstats": ""}, follow: access{granted: true}}
	for _, field := range info {
		name, value, _ := strings.Cut(field, ":")
		m.info[name] = value
	}
	return m
}

func subjects(findings []Finding) string {
	var all []string
	for _, f := range findings {
		all = append(all, f.Subject)
	}
	return strings.Join(all, "; ")
}

func TestWhatWillNotWorkComesInOrder(t *testing.T) {
	a := facts("cmdstat_get:calls=9000", "cmdstat_bgsave:calls=1500", "cmdstat_TS.ADD:calls=1000", "cmdstat_TS.GET:calls=2", "cmdstat_cluster|slot-stats:calls=3",
		"cmdstat_psync:calls=1", "cmdstat_cluster|meet:calls=1", "cmdstat_client:calls=1", "cmdstat_lolwut:calls=2,failed_calls=2", "cmdstat_host_:calls=1")
	a.keys = map[int]int64{15: 1, 16: 2}
	a.sample = []key{{name: "doc", kind: "ReJSON-RL"}, {name: "seen", kind: "MBbloom--"},
		{name: "blob", kind: "string", length: 513 << 20}, {name: "set", kind: "set", length: 100_000}}
	good := library{"good", "#!lua name=good\nredis.register_function('f', function() return 1 end)"}
	a.libraries = []library{good, {"bad", "#!js name=bad\n"}, {"twice", strings.NewReplacer("good", "twice", "'f'", "'g'").Replace(good.code)}}
	b := facts("cmdstat_TS.ADD:calls=1000")
	b.libraries = []library{good, {"twice", "other"}}

	r := judge([]*master{a, b})
	const want = "Databases; Keys of the type MBbloom--; Long strings; Function library bad; Function library twice; TS.*; BGSAVE; CLUSTER SLOT-STATS"
	if got := subjects(r.WillNotWork); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	var text strings.Builder
	if err := r.Write(&text); err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"TS.*: 2,002 calls (TS.ADD 2,000, TS.GET 2)\n", "BGSAVE: 1,500 calls\n      Rondo refuses", "but database 16 has keys. Start all nodes with --databases 17",
		"Replicas and slots: 2 calls (CLUSTER MEET 1, PSYNC 1)", "Large collections", "CONFIG RESETSTAT"} {
		if !strings.Contains(text.String(), part) {
			t.Errorf("the report lacks %q:\n%s", part, &text)
		}
	}
}

func TestSetsAreNotCountedAsLocks(t *testing.T) {
	for command, want := range map[string]bool{"set": true, "get": false} {
		var text strings.Builder
		err := judge([]*master{facts("cmdstat_" + command + ":calls=10000")}).Write(&text)
		if err != nil || strings.Contains(text.String(), "Locks\n") != want {
			t.Errorf("%s: %v\n%s", command, err, &text)
		}
	}
}

func TestImportMethod(t *testing.T) {
	const busy = "instantaneous_input_kbps:10240.00"
	with := func(m *master, change func(*master)) *master { change(m); return m }
	limit := func(value string) func(*master) {
		return func(m *master) {
			m.config = map[string]string{"client-output-buffer-limit": "normal 1 0 0 slave " + value}
		}
	}
	for _, c := range []struct {
		master   *master
		method   Method
		subjects string
	}{
		{facts("repl_backlog_size:67108864"), Replica, ""},
		{facts("repl_backlog_size:1048576"), Replica, "repl-backlog-size 1mb at m"},
		{facts("repl_backlog_size:67108864", busy), Replica, "repl-backlog-size 64mb at m"},
		{with(facts("used_memory:1073741824"), limit("268435456 67108864 60")), Replica, ""},
		{with(facts("used_memory:1073741824", busy), limit("268435456 67108864 60")), Replica, "client-output-buffer-limit of replicas 64mb at m"},
		{with(facts("used_memory:1073741824", busy), limit("0 0 0")), Replica, ""},
		{facts("rdb_last_bgsave_status:err"), Replica, "Snapshots at m"},
		{with(facts(), func(m *master) { m.follow = access{} }), Unknown, "Rights at m"},
		{facts("master_link_status:down", "repl_backlog_size:1"), Scan, "Replication at m"},
		{with(facts(), func(m *master) { m.follow.denied, m.scan.denied = "no", "no" }), File, "Replication at m; SCAN and DUMP at m"},
	} {
		if got := judge([]*master{c.master, facts()}).Import; got.Method != c.method || subjects(got.Findings) != c.subjects {
			t.Errorf("%v: got %+v, want %s with %q", c.master.info, got, c.method, c.subjects)
		}
	}
}

func TestDifferencesNameServedCommands(t *testing.T) {
	known := server.Commands()
	for _, d := range slices.Concat(everywhere, inCluster) {
		for name := range strings.FieldsSeq(d.commands) {
			if why, ok := known[name]; !ok || why != "" {
				t.Errorf("%s: Rondo does not serve %s", d.subject, name)
			}
		}
	}
}

func readPage(t *testing.T, link string) string {
	t.Helper()
	page, anchor, _ := strings.Cut(link, "#")
	text, err := os.ReadFile(filepath.Join("../..", page))
	if err != nil {
		t.Fatal(err)
	}
	found := anchor == ""
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllSubmatch(text, -1) {
		id := regexp.MustCompile(`[^\w -]`).ReplaceAllString(strings.ToLower(string(heading[1])), "")
		found = found || strings.ReplaceAll(id, " ", "-") == anchor
	}
	if !found {
		t.Errorf("%s has no heading #%s", page, anchor)
	}
	return string(text)
}

// TestLinksExist finds the links in the source, so that it covers every message of this package and of redisconf.
func TestLinksExist(t *testing.T) {
	links := 0
	for _, pattern := range []string{"*.go", "../redisconf/*.go"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			source, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, link := range regexp.MustCompile(`docs/\w+\.md(#[\w-]+)?`).FindAll(source, -1) {
				readPage(t, string(link))
				links++
			}
		}
	}
	if links < len(everywhere) {
		t.Errorf("found only %d links", links)
	}
}

func TestFiguresAreThoseOfTheManual(t *testing.T) {
	for _, d := range slices.Concat(everywhere, inCluster) {
		page := readPage(t, d.page)
		for _, figure := range regexp.MustCompile(`\d[\d,^]*\d( [KM]B| ms)?|\d (s|KB)\b`).FindAllString(d.text, -1) {
			if !strings.Contains(page, figure) {
				t.Errorf("%s: %s does not say %q", d.subject, d.page, figure)
			}
		}
	}
}

func TestAdviceForClients(t *testing.T) {
	for info, want := range map[string]string{
		"cluster_enabled:0 connected_slaves:1": "Clients of a single Redis",
		"cluster_enabled:1 connected_slaves:1": "Clients that read from replicas",
		"cluster_enabled:1 connected_slaves:0": "",
	} {
		found := slices.DeleteFunc(judge([]*master{facts(strings.Fields(info)...)}).Settings, func(f Finding) bool {
			return !strings.HasPrefix(f.Page, "docs/clients.md")
		})
		if got := subjects(found); got != want {
			t.Errorf("%s: %q, want %q", info, got, want)
		}
	}
}

func TestOnlyBitmapsOfKvrocksAreStrings(t *testing.T) {
	for version, want := range map[string]string{"redis_version:8.12.0": "Keys of the type bitmap", "kvrocks_version:2.14.0": ""} {
		m := facts(version)
		m.sample = []key{{name: "seen", kind: "bitmap"}}
		if got := subjects(judge([]*master{m}).WillNotWork); got != want {
			t.Errorf("%s: got %q, want %q", version, got, want)
		}
	}
}

func TestSetsWithMemberTTLsAreFound(t *testing.T) {
	c := endpoint.Endpoint{Addr: testsource.WithSets(t, "8.12.0")}.Client(0)
	defer c.Close()
	m := facts("redis_version:8.12.0")
	if err := m.describe(t.Context(), c, 0, []string{"plain", "expiring", "forbidden"}); err != nil {
		t.Fatal(err)
	}
	r := judge([]*master{m})
	if got := subjects(r.WillNotWork); got != "Keys of the type set with member TTLs" || !strings.Contains(r.WillNotWork[0].Text, `1 of the sample's 3 keys, such as "expiring"`) {
		t.Errorf("will not work: %+v", r.WillNotWork)
	}
	if got := subjects(r.NotChecked); !strings.Contains(got, "TTLs of set members") {
		t.Errorf("not checked: %s", got)
	}
}
