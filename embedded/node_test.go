package embedded_test

import (
	"bytes"
	"log/slog"
	"maps"
	"strings"
	"testing"

	"github.com/rondokv/rondo/embedded"
	"github.com/rondokv/rondo/test/harness"
)

type settings = map[string]string

// patient adds time limits that a slow machine does not reach.
func patient(s settings) settings {
	all := settings{"operation-timeout": "1m", "busy-reply-threshold": "1m"}
	maps.Copy(all, s)
	return all
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func closeNode(t *testing.T, n *embedded.Node) {
	t.Helper()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

func TestMistakesAreNamed(t *testing.T) {
	for want, given := range map[string]settings{
		`did you mean "durability"`: {"durabilty": "always"},
		`replicas = "many"`:         {"replicas": "many"},
		"two names":                 {"durability": "always", "appendfsync": "no"},
		"whole process":             {"memory.limit": "1gb"},
		"Config.Logger":             {"logfile": "rondo.log"},
	} {
		if _, err := embedded.Start(t.Context(), embedded.Config{Dir: t.TempDir(), Settings: given}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v", given, err)
		}
	}
	if _, err := embedded.Start(t.Context(), embedded.Config{}); err == nil || !strings.Contains(err.Error(), "Config.Dir") {
		t.Errorf("without a directory: %v", err)
	}
}

func TestAsCache(t *testing.T) {
	var log bytes.Buffer
	n := must(embedded.Start(t.Context(), embedded.Config{
		Dir: t.TempDir(), Settings: settings{"as-cache": "8mb", "appendfsync": "everysec"}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}))
	source := harness.Dial(t, n.Addr()).Do("CONFIG", "SOURCE", "maxmemory")
	closeNode(t, n)
	const want = "as-cache=8mb durability=everysec durability.source=program maxmemory=8mb maxmemory-policy=allkeys-lru\n"
	if !strings.Contains(log.String(), want) || !strings.Contains(source, "as-cache") {
		t.Errorf("CONFIG SOURCE returns %q, log:\n%s", source, &log)
	}
}

func TestRetiredSettingGetsAdvice(t *testing.T) {
	const advice = "the setting plain-transactions is gone: remove it. For cheaper writes"
	_, err := embedded.Start(t.Context(), embedded.Config{Dir: t.TempDir(), Settings: settings{"plain-transactions": "yes"}})
	if err == nil || !strings.Contains(err.Error(), advice) {
		t.Errorf("a start with the setting: %v", err)
	}
	n := must(embedded.Start(t.Context(), embedded.Config{Dir: t.TempDir(), Settings: settings{"plain-transactions": "no"}}))
	reply := harness.Dial(t, n.Addr()).Do("CONFIG", "SET", "Plain-Transactions", "yes")
	closeNode(t, n)
	if !strings.Contains(reply, advice) {
		t.Errorf("CONFIG SET returns %q", reply)
	}
}

func TestLogFollowsTheSetting(t *testing.T) {
	var log bytes.Buffer
	n := must(embedded.Start(t.Context(), embedded.Config{
		Dir: t.TempDir(), Settings: settings{"log.level": "warn", "forward": "off", "admin": "off"}, Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}))
	harness.Dial(t, n.Addr()).Do("CONFIG", "SET", "log.level", "info")
	closeNode(t, n)
	if text := log.String(); strings.Contains(text, "msg=ready") || !strings.Contains(text, "msg=stopped") || n.AdminAddr() != "" {
		t.Errorf("admin port %q, log:\n%s", n.AdminAddr(), text)
	}
}
