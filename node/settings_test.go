package node

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server"
)

// members is a ringView.
type members struct{ down bool }

func (m *members) reachesAll() bool { return !m.down }

func (*members) memberIDs() []uint64 { return []uint64{1} }

func (*members) checkFeed(uint8) error { return nil }

func withCatalog(cfg conf.Config, records *catalog.Catalog) *settings {
	return newSettings(cfg, settingsOptions{
		log: slog.New(slog.DiscardHandler), level: new(slog.LevelVar), records: records, ring: new(members), source: conf.Loaded{}.Source,
	})
}

func standalone(cfg conf.Config) *settings { return withCatalog(cfg, catalog.New(catalog.Options{})) }

// set is CONFIG SET, and returns what the server gets.
func set(s *settings, changes []server.ConfigItem) (got server.Settings, err error) {
	s.Watch(func(now server.Settings) { got = now })
	err = s.Set(changes)
	return got, err
}

func item(t *testing.T, s *settings, name string) string {
	t.Helper()
	for _, i := range s.Items() {
		if i.Name == name {
			return i.Value
		}
	}
	t.Fatalf("CONFIG GET does not know %s", name)
	return ""
}

func TestConfigSet(t *testing.T) {
	s := standalone(conf.Default())
	got, err := set(s, []server.ConfigItem{{Name: "timeout", Value: "5m"}, {Name: "MaxClients", Value: "7"}, {Name: "log.level", Value: "debug"}})
	if err != nil {
		t.Fatal(err)
	}
	if got.IdleTimeout != 5*time.Minute || got.MaxClients != 7 || s.level.Level() != slog.LevelDebug {
		t.Errorf("got %+v, level %v", got, s.level.Level())
	}
	for name, want := range map[string]string{"timeout": "300", "maxclients": "7", "proto-max-bulk-len": "67108864", "appendfsync": "everysec", "durability": "everysec"} {
		if got := item(t, s, name); got != want {
			t.Errorf("%s = %q; want %q", name, got, want)
		}
	}
}

func TestConfigSetIsAllOrNothing(t *testing.T) {
	for _, tc := range []struct {
		bad                server.ConfigItem
		name               string
		unknown, immutable bool
		reason             string
	}{
		{server.ConfigItem{Name: "maxclients", Value: "many"}, "maxclients", false, false, "expected a whole number from 1 to 1000000"},
		{server.ConfigItem{Name: "save", Value: "1 1"}, "save", true, false, "no such setting"},
		{server.ConfigItem{Name: "appendfsync", Value: "no"}, "appendfsync", false, true, "only be set at start"},
		{server.ConfigItem{Name: "client-query-buffer-limit", Value: "1mb"}, "client-query-buffer-limit", false, false, "at least proto-max-bulk-len"},
	} {
		s := standalone(conf.Default())
		err := s.Set([]server.ConfigItem{{Name: "timeout", Value: "9"}, tc.bad})
		var e *server.ConfigError
		if !errors.As(err, &e) || e.Name != tc.name || e.Unknown != tc.unknown || e.Immutable != tc.immutable || !strings.Contains(e.Reason, tc.reason) {
			t.Errorf("%v: %#v", tc.bad, err)
		}
		if got := item(t, s, "timeout"); got != "0" {
			t.Errorf("%v was refused and timeout is %s", tc.bad, got)
		}
	}
}

// Every setting that the table marks as live must take effect in the server or in the log, unless it is documented to have none.
func TestLiveSettingsTakeEffect(t *testing.T) {
	values := map[conf.Kind]string{conf.KindText: "KEA", conf.KindSize: "128mb", conf.KindDuration: "7s", conf.KindInteger: "77", conf.KindLimit: "128mb", conf.KindBool: "no"}
	for _, row := range conf.Settings() {
		if !row.Runtime || strings.HasPrefix(row.Name, "tls.") { // see TestConfigSetOfCertificates
			continue
		}
		if slices.Contains([]string{"requirepass", "keyspaces", "consistency.read", "consistency.write", "transfer.rate", "repair.interval", "sync-transactions"}, row.Name) {
			continue // they are no part of server.Settings; package test/ringwide shows their effect
		}
		if row.Name == "disk.reserve" {
			continue // it belongs to the store; package test/fulldisk shows its effect
		}
		if strings.HasPrefix(row.Name, "feed.") || row.Name == "outbox.max-bytes" || strings.HasPrefix(row.Name, "backup.") {
			continue // the packages test/manual and test/backups show their effect
		}
		if row.Name == "import.mode" {
			continue // package test/migrate shows its effect
		}
		if row.Name == "tier.local-bytes" {
			continue // package test/tiers shows its effect
		}
		s := standalone(conf.Default())
		value := values[row.Kind]
		if row.Kind == conf.KindBool && row.Get(conf.Default()) == value {
			value = "yes"
		}
		if row.Name == "latency-tracking-info-percentiles" {
			value = "77"
		}
		for _, v := range row.Values {
			if v != row.Get(conf.Default()) {
				value = v
			}
		}
		got, err := set(s, []server.ConfigItem{{Name: row.Name, Value: value}})
		if err != nil {
			t.Errorf("%s: %v", row.Name, err)
			continue
		}
		same := reflect.DeepEqual(got, serverSettings(conf.Default())) && s.level.Level() == slog.LevelInfo
		if same != row.Inert {
			t.Errorf("%s = %s changes nothing: %v", row.Name, value, same)
		}
	}
}

func TestConfigRewrite(t *testing.T) {
	s := standalone(conf.Default())
	if err := s.Rewrite(); !errors.Is(err, conf.ErrNoFile) {
		t.Errorf("without a file: %v", err)
	}
	file := filepath.Join(t.TempDir(), "rondo.yaml")
	if err := os.WriteFile(file, []byte("listen: :7001 # ours\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := conf.Load(nil, file, nil)
	if err != nil {
		t.Fatal(err)
	}
	s = standalone(cfg.Config)
	if err := s.Set([]server.ConfigItem{{Name: "timeout", Value: "60"}}); err != nil {
		t.Fatal(err)
	}
	if err := s.Rewrite(); err != nil {
		t.Fatal(err)
	}
	again, err := conf.Load(nil, file, nil)
	if err != nil || again.IdleTimeout != time.Minute || again.Listen != ":7001" {
		t.Errorf("reads back as %+v, %v", again, err)
	}
}

func pairs(words ...string) (items []server.ConfigItem) {
	for pair := range slices.Chunk(words, 2) {
		items = append(items, server.ConfigItem{Name: pair[0], Value: pair[1]})
	}
	return items
}

// Two tables on one catalog stand for two nodes.
func TestRingValuesOverrideOwnValues(t *testing.T) {
	var diskErr error
	records := catalog.New(catalog.Options{Save: func([]byte) error { return diskErr }})
	small := conf.Default()
	small.MaxMemory, small.MaxMemorySamples, small.LocalSettings = 100, 9, "maxmemory"
	a, b := withCatalog(conf.Default(), records), withCatalog(small, records)
	want := func(s *settings, name, value, source string) {
		t.Helper()
		if got := item(t, s, name); got != value || !slices.Contains(s.Sources(), server.ConfigItem{Name: name, Value: source}) {
			t.Errorf("%s = %s; want %s from %s", name, got, value, source)
		}
	}
	if err := a.Set(pairs("maxmemory", "500", "maxmemory-samples", "5", "timeout", "7")); err != nil {
		t.Fatal(err)
	}
	want(a, "maxmemory", "500", "ring")
	want(a, "timeout", "7", "node")
	want(b, "maxmemory", "100", "default")
	want(b, "maxmemory-samples", "5", "ring") // although that was the value of a already
	want(b, "timeout", "0", "default")

	if err := errors.Join(b.Set(pairs("maxmemory", "200")), a.Unset([]string{"maxmemory-samples"})); err != nil {
		t.Fatal(err)
	}
	want(a, "maxmemory", "500", "ring")
	want(b, "maxmemory", "200", "node")
	want(b, "maxmemory-samples", "9", "default")

	if a.Set(pairs("maxmemory", "1", "client-query-buffer-limit", "1mb")) == nil || a.Unset([]string{"maxmemory", "timeout"}) == nil {
		t.Error("a wrong command was accepted")
	}
	diskErr = errors.New("no space")
	if err := a.Set(pairs("timeout", "8", "maxmemory", "2")); !errors.Is(err, diskErr) {
		t.Errorf("with a full disk: %v", err)
	}
	want(a, "maxmemory", "500", "ring")
	want(a, "timeout", "7", "node")
}

func TestFeedChangesItsKeysOnlyWithAllNodes(t *testing.T) {
	cfg := conf.Default()
	cfg.FeedDB = 15
	s := standalone(cfg)
	for _, down := range []bool{true, false} {
		s.ring = &members{down: down}
		for _, name := range []string{"feed.prefixes", "feed.events"} {
			if err := s.Set(pairs(name, "x")); (err != nil) != down {
				t.Errorf("%s while down is %v: %v", name, down, err)
			}
		}
	}
}

func TestUnsafeKeyspaceChangesAreRefused(t *testing.T) {
	s := standalone(conf.Default())
	const levels, siblings = "[{prefix: a, level: ONE}]", "[{prefix: a, conflict: siblings}]"
	for _, step := range []struct {
		ring     members
		list     string
		accepted bool
	}{{members{down: true}, levels, true}, {members{down: true}, siblings, false}, {members{}, siblings, true}, {members{}, levels, false}} {
		s.ring = &step.ring
		if err := s.Set(pairs("keyspaces", step.list)); (err == nil) != step.accepted {
			t.Errorf("%+v: %v", step, err)
		}
	}
	if s.Unset([]string{"keyspaces"}) == nil {
		t.Error("CONFIG UNSET has dropped conflict: siblings")
	}
}

func TestRequirePassIsShownOnlyWhereItIsKnown(t *testing.T) {
	records := catalog.New(catalog.Options{})
	a, b := withCatalog(conf.Default(), records), withCatalog(conf.Default(), records)
	const hash = "#2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"
	for _, value := range []string{"secret", hash} { // writing the hash back changes nothing
		if err := a.Set(pairs("requirepass", value)); err != nil || item(t, a, "requirepass") != "secret" || item(t, b, "requirepass") != hash {
			t.Errorf("after %s: %v; the nodes show %s and %s", value, err, item(t, a, "requirepass"), item(t, b, "requirepass"))
		}
	}
	if err := b.Unset([]string{"RequirePass"}); err != nil || item(t, a, "requirepass") != "" {
		t.Errorf("after CONFIG UNSET: %v, %s", err, item(t, a, "requirepass"))
	}
}

func TestContinuousBackupIsChecked(t *testing.T) {
	for _, c := range []struct {
		to      string
		refusal string
	}{{"", "backup.to"}, {"/backups", ""}} {
		cfg := conf.Default()
		cfg.BackupTo = c.to
		s := standalone(cfg)
		err := s.Set([]server.ConfigItem{{Name: "backup.continuous", Value: "yes"}})
		if s.current().BackupContinuous != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("CONFIG SET with %+v: %v", c, err)
		}
		cfg.BackupContinuous = true
		if err := cfg.Validate(); (err != nil) != (c.to == "") {
			t.Errorf("a configuration with %+v: %v", c, err)
		}
		for _, name := range []string{"backup.schedule", "backup.keep"} {
			if err := s.Set([]server.ConfigItem{{Name: name, Value: "24h"}}); (err != nil) != (c.to == "") {
				t.Errorf("CONFIG SET %s with %+v: %v", name, c, err)
			}
		}
	}
}

func TestStoredRetiredSettingIsLoggedOnce(t *testing.T) {
	records := catalog.New(catalog.Options{})
	err := records.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		edits.Put(seen, catalog.Settings, "plain-transactions", "yes")
		return edits, nil
	})
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	start := func() *settings {
		log.Reset()
		return newSettings(conf.Default(), settingsOptions{
			log: slog.New(slog.NewTextHandler(&log, nil)), level: new(slog.LevelVar), records: records, ring: new(members), source: conf.Loaded{}.Source,
		})
	}
	const gone = "the setting plain-transactions is gone"

	s := start()
	got, err := set(s, pairs("maxmemory", "500"))
	if err != nil || got.MultiBySlot {
		t.Errorf("multi-by-slot is %t; error %v", got.MultiBySlot, err)
	}
	if strings.Count(log.String(), "level=WARN") != 1 || !strings.Contains(log.String(), gone) {
		t.Errorf("the log is:\n%s", &log)
	}
	if err := s.Unset([]string{"plain-transactions"}); err != nil {
		t.Fatal(err)
	}
	start()
	if strings.Contains(log.String(), gone) {
		t.Errorf("after CONFIG UNSET, the log is:\n%s", &log)
	}
}
