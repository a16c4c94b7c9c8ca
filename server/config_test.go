package server_test

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"testing"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// settingsTable is a ConfigTable with three settings.
type settingsTable struct {
	mu         sync.Mutex
	maxClients int
	slowlogLen int
	rewritten  int
	disk       error
	apply      func(server.Settings)
}

func (t *settingsTable) Watch(apply func(server.Settings)) { t.apply = apply }
func (t *settingsTable) Sources() []server.ConfigItem {
	return []server.ConfigItem{{Name: "maxclients", Value: "default"}, {Name: "dir", Value: "--dir"}}
}

func (t *settingsTable) Unset(names []string) error {
	return &server.ConfigError{Name: names[0], Reason: "expected a live ring-wide setting"}
}

func (t *settingsTable) Items() []server.ConfigItem {
	t.mu.Lock()
	defer t.mu.Unlock()
	return []server.ConfigItem{
		{Name: "maxclients", Value: strconv.Itoa(t.maxClients)}, {Name: "slowlog-max-len", Value: strconv.Itoa(t.slowlogLen)}, {Name: "dir", Value: "/d"},
	}
}

func (t *settingsTable) Set(changes []server.ConfigItem) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	next := servertest.DefaultSettings()
	next.MaxClients, next.SlowlogMaxLen = t.maxClients, t.slowlogLen
	for _, c := range changes {
		n, err := strconv.Atoi(c.Value)
		switch {
		case c.Name == "dir":
			return &server.ConfigError{Name: "dir", Immutable: true}
		case err != nil:
			return fmt.Errorf("set: %w", &server.ConfigError{Name: c.Name, Reason: "expected a number"})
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
	b := servertest.NewServer(t, func(o *server.Options) { o.Config, o.ConfigFile, o.Settings.MaxClients = table, "rondo.yaml", 100 })
	c := b.DialForward()
	c.Want(`["maxclients" "100"]`, "CONFIG", "GET", "MaxC*", "maxclients")
	c.Want(`["maxclients" "100" "maxmemory" "0" "maxmemory-clients" "0" "maxmemory-policy" "noeviction"]`, "CONFIG", "GET", "max*")
	c.Want(`["appendonly" "yes" "save" ""]`, "CONFIG", "GET", "save", "appendonly")
	c.Do("HELLO", "3")
	c.Want(`{"slowlog-max-len" "128"}`, "CONFIG", "GET", "slowlog-*")

	c.Want("OK", "CONFIG", "SET", "MAXCLIENTS", "50", "slowlog-max-len", "7")
	if s := b.Srv.Settings(); s.MaxClients != 50 || s.SlowlogMaxLen != 7 {
		t.Errorf("in force: %+v", s)
	}
	c.Want(`{"maxclients" "50"}`, "CONFIG", "GET", "maxclients")

	// All settings change or none, with Redis's error texts.
	c.Want("-ERR CONFIG SET failed (possibly related to argument 'slowlog-max-len') - expected a number", "CONFIG", "SET", "maxclients", "9", "slowlog-max-len", "x")
	c.Want("-ERR CONFIG SET failed (possibly related to argument 'dir') - can't set immutable config", "CONFIG", "SET", "maxclients", "9", "dir", "1")
	c.Want("-ERR CONFIG SET failed (possibly related to argument 'save') - can't set immutable config", "CONFIG", "SET", "maxclients", "9", "save", "900 1")
	c.Want("-ERR CONFIG SET failed (possibly related to argument 'maxclients') - duplicate parameter", "CONFIG", "SET", "maxclients", "9", "maxclients", "8")
	c.Want("-ERR Unknown option or number of arguments for CONFIG SET - 'nosuch'", "CONFIG", "SET", "maxclients", "9", "nosuch", "1")
	c.Want("-ERR syntax error", "CONFIG", "SET", "maxclients", "9", "timeout")
	if s := b.Srv.Settings(); s.MaxClients != 50 {
		t.Errorf("a refused CONFIG SET changed maxclients to %d", s.MaxClients)
	}

	c.Want(`{"dir" "--dir"}`, "CONFIG", "SOURCE", "D*")
	c.Want(`-ERR CONFIG UNSET failed for "dir" - expected a live ring-wide setting`, "CONFIG", "UNSET", "dir")

	c.Want("OK", "CONFIG", "REWRITE")
	table.disk = errors.New("no room")
	c.Want("-ERR Rewriting config file: no room", "CONFIG", "REWRITE")
	if table.rewritten != 2 {
		t.Errorf("rewritten %d times", table.rewritten)
	}
	b.DialCluster().Want(`["databases" "16"]`, "CONFIG", "GET", "databases")
}

// Frameworks and test suites set values that hold here anyway, which is accepted. A value that would have to change something is
// refused.
func TestConfigSetOfFacts(t *testing.T) {
	b := servertest.NewServer(t, func(o *server.Options) { o.Config, o.Settings.MaxClients = &settingsTable{maxClients: 100}, 100 })
	c := b.DialForward()
	_, port, _ := net.SplitHostPort(b.ForwardAddr)
	for _, tc := range []struct{ name, holds, not string }{
		{"appendonly", "YES", "no"}, {"save", "", "900 1"}, {"maxmemory", "0mb", "100mb"}, {"maxmemory", "0", "10"}, {"maxmemory-policy", "noeviction", "allkeys-lru"},
		{"stop-writes-on-bgsave-error", "no", "yes"}, {"min-replicas-to-write", "0", "1"}, {"port", port, "1"},
	} {
		c.Want("OK", "CONFIG", "SET", tc.name, tc.holds)
		c.Want("-ERR CONFIG SET failed (possibly related to argument '"+tc.name+"') - can't set immutable config", "CONFIG", "SET", "maxclients", "9", tc.name, tc.not)
	}
	for name, value := range map[string]string{"databases": "16", "cluster-enabled": "no", "replicaof": "", "slaveof": ""} { // Redis cannot change them either
		c.Want(fmt.Sprintf("[%q %q]", name, value), "CONFIG", "GET", name)
		c.Want("-ERR CONFIG SET failed (possibly related to argument '"+name+"') - can't set immutable config", "CONFIG", "SET", name, value)
	}
	c.Want("OK", "CONFIG", "SET", "save", "", "maxclients", "50", "maxmemory", "0")
	if n := b.Srv.Settings().MaxClients; n != 50 {
		t.Errorf("maxclients beside what holds is %d", n)
	}
}

func TestResetStat(t *testing.T) {
	b := servertest.NewServer(t)
	c := b.DialForward()
	c.Do("GET", "a")
	c.Do("NOSUCH")
	c.Want("OK", "CONFIG", "RESETSTAT")
	_, f := servertest.InfoFields(t, c.Do("INFO", "everything").Str)
	for name, want := range map[string]string{"keyspace_misses": "0", "cmdstat_get": "", "errorstat_ERR": "", "total_error_replies": "0", "connected_clients": "1"} {
		if f[name] != want {
			t.Errorf("%s:%s, want %q", name, f[name], want)
		}
	}
}
