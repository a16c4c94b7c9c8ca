package server

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"
)

// settingsTable is a ConfigTable with three settings.
type settingsTable struct {
	mu         sync.Mutex
	maxClients int
	slowlogLen int
	rewritten  int
	disk       error
	apply      func(Settings)
}

func (t *settingsTable) Watch(apply func(Settings)) { t.apply = apply }
func (t *settingsTable) Sources() []ConfigItem {
	return []ConfigItem{{"maxclients", "default"}, {"dir", "--dir"}}
}

func (t *settingsTable) Unset(names []string) error {
	return &ConfigError{Name: names[0], Reason: "expected a live ring-wide setting"}
}

func (t *settingsTable) Items() []ConfigItem {
	t.mu.Lock()
	defer t.mu.Unlock()
	return []ConfigItem{{"maxclients", strconv.Itoa(t.maxClients)}, {"slowlog-max-len", strconv.Itoa(t.slowlogLen)}, {"dir", "/d"}}
}

func (t *settingsTable) Set(changes []ConfigItem) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := DefaultSettings()
	next.MaxClients, next.SlowlogMaxLen = t.maxClients, t.slowlogLen
	for _, c := range changes {
		n, err := strconv.Atoi(c.Value)
		switch {
		case c.Name == "dir":
			return &ConfigError{Name: "dir", Immutable: true}
		case err != nil:
			return fmt.Errorf("set: %w", &ConfigError{Name: c.Name, Reason: "expected a number"})
		case c.Name == "maxclients":
			next.MaxClients = n
		default:
			next.SlowlogMaxLen = n
		}
	}
	t.maxClients, t.slowlogLen = next.MaxClients, next.SlowlogMaxLen
	t.apply(next)
	return nil
}

func (t *settingsTable) Rewrite() error {
	t.rewritten++
	return t.disk
}

func TestConfig(t *testing.T) {
	table := &settingsTable{maxClients: 100, slowlogLen: 128}
	b := newRig(t, func(o *Options) { o.Config, o.ConfigFile, o.Settings.MaxClients = table, "rondo.yaml", 100 })
	c := b.dialForward()
	c.want(`["maxclients" "100"]`, "CONFIG", "GET", "MaxC*", "maxclients")
	c.want(`["maxclients" "100" "maxmemory" "0" "maxmemory-clients" "0" "maxmemory-policy" "noeviction"]`, "CONFIG", "GET", "max*")
	c.want(`["appendonly" "yes" "save" ""]`, "CONFIG", "GET", "save", "appendonly")
	c.do("HELLO", "3")
	c.want(`{"slowlog-max-len" "128"}`, "CONFIG", "GET", "slowlog-*")

	c.want("OK", "CONFIG", "SET", "MAXCLIENTS", "50", "slowlog-max-len", "7")
	if s := b.srv.Settings(); s.MaxClients != 50 || s.SlowlogMaxLen != 7 {
		t.Errorf("in force: %+v", s)
	}
	c.want(`{"maxclients" "50"}`, "CONFIG", "GET", "maxclients")

	// All settings change or none, with Redis's error texts.
	c.want("-ERR CONFIG SET failed (possibly related to argument 'slowlog-max-len') - expected a number", "CONFIG", "SET", "maxclients", "9", "slowlog-max-len", "x")
	c.want("-ERR CONFIG SET failed (possibly related to argument 'dir') - can't set immutable config", "CONFIG", "SET", "maxclients", "9", "dir", "1")
	c.want("-ERR CONFIG SET failed (possibly related to argument 'save') - can't set immutable config", "CONFIG", "SET", "maxclients", "9", "save", "900 1")
	c.want("-ERR CONFIG SET failed (possibly related to argument 'maxclients') - duplicate parameter", "CONFIG", "SET", "maxclients", "9", "maxclients", "8")
	c.want("-ERR Unknown option or number of arguments for CONFIG SET - 'nosuch'", "CONFIG", "SET", "maxclients", "9", "nosuch", "1")
	c.want("-ERR syntax error", "CONFIG", "SET", "maxclients", "9", "timeout")
	if s := b.srv.Settings(); s.MaxClients != 50 {
		t.Errorf("a refused CONFIG SET changed maxclients to %d", s.MaxClients)
	}

	c.want(`{"dir" "--dir"}`, "CONFIG", "SOURCE", "D*")
	c.want(`-ERR CONFIG UNSET failed for "dir" - expected a live ring-wide setting`, "CONFIG", "UNSET", "dir")

	c.want("OK", "CONFIG", "REWRITE")
	table.disk = errors.New("no room")
	c.want("-ERR Rewriting config file: no room", "CONFIG", "REWRITE")
	if table.rewritten != 2 {
		t.Errorf("rewritten %d times", table.rewritten)
	}
	b.dialCluster().want(`["databases" "16"]`, "CONFIG", "GET", "databases")
}

// Frameworks and test suites set values that hold here anyway, which is accepted. A value that would have to change something is
// refused.
func TestConfigSetOfFacts(t *testing.T) {
	b := newRig(t, func(o *Options) { o.Config, o.Settings.MaxClients = &settingsTable{maxClients: 100}, 100 })
	c := b.dialForward()
	_, port, _ := net.SplitHostPort(b.forward)
	for _, tc := range []struct{ name, holds, not string }{
		{"appendonly", "YES", "no"}, {"save", "", "900 1"}, {"maxmemory", "0mb", "100mb"}, {"maxmemory", "0", "10"}, {"maxmemory-policy", "noeviction", "allkeys-lru"},
		{"stop-writes-on-bgsave-error", "no", "yes"}, {"min-replicas-to-write", "0", "1"}, {"port", port, "1"},
	} {
		c.want("OK", "CONFIG", "SET", tc.name, tc.holds)
		c.want("-ERR CONFIG SET failed (possibly related to argument '"+tc.name+"') - can't set immutable config", "CONFIG", "SET", "maxclients", "9", tc.name, tc.not)
	}
	for name, value := range map[string]string{"databases": "16", "cluster-enabled": "no", "replicaof": "", "slaveof": ""} { // Redis cannot change them either
		c.want(fmt.Sprintf("[%q %q]", name, value), "CONFIG", "GET", name)
		c.want("-ERR CONFIG SET failed (possibly related to argument '"+name+"') - can't set immutable config", "CONFIG", "SET", name, value)
	}
	c.want("OK", "CONFIG", "SET", "save", "", "maxclients", "50", "maxmemory", "0")
	if n := b.srv.Settings().MaxClients; n != 50 {
		t.Errorf("maxclients beside what holds is %d", n)
	}
}

func TestResetStat(t *testing.T) {
	b := newRig(t)
	c := b.dialForward()
	c.do("GET", "a")
	c.do("NOSUCH")
	c.want("OK", "CONFIG", "RESETSTAT")
	_, f := infoFields(t, c.do("INFO", "everything").Str)
	for name, want := range map[string]string{"keyspace_misses": "0", "cmdstat_get": "", "errorstat_ERR": "", "total_error_replies": "0", "connected_clients": "1"} {
		if f[name] != want {
			t.Errorf("%s:%s, want %q", name, f[name], want)
		}
	}
}
