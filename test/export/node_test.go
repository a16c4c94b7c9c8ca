//go:build blackbox

package export

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testcert"
)

func TestStandalone(t *testing.T) {
	t.Parallel()
	node, all := harness.StartRondo(t, harness.Options{}), kits(t)
	if file := exported(t, "keys 0,", "--from", node.Clients); !all[0].accepts(file) {
		t.Error("the file of an empty node is refused")
	}
	fill(t, node.Clients)
	for _, k := range all {
		same(t, node.Clients, k.load(t, k.fetch(t, node.Clients, "--rdb")))
		functions := harness.Dial(t, k.load(t, k.fetch(t, node.Forward, "--functions-rdb")))
		if got := functions.Do("FCALL", "total", "0") + functions.Do("DBSIZE"); got != ":7\r\n:0\r\n" {
			t.Errorf("%s --functions-rdb: %q", k.cli, got)
		}
	}

	file := exported(t, "The file loads in Redis 7.0, Redis 8 and Valkey 9", "--from", node.Forward)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file: %v, %v", info, err)
	}
	must(t, os.WriteFile(file, []byte("old"), 0o600))
	_, said, err := rondoExport("--from", node.Forward, file)
	if kept, _ := os.ReadFile(file); err == nil || !strings.Contains(said, "--force") || string(kept) != "old" {
		t.Errorf("an existing file: %v, %s", err, said)
	}
	if _, said, err := rondoExport("--from", node.Forward, "--force", file); err != nil || !all[0].accepts(file) {
		t.Errorf("--force: %v, %s", err, said)
	}
	out, _, err := rondoExport("--from", node.Forward, "-")
	must(t, err)
	must(t, os.WriteFile(file, out, 0o600))
	loaded := all[0].load(t, file)
	same(t, node.Clients, loaded)
	notExported(t, "no Rondo node", "--from", loaded)
	notExported(t, "--for must be", "--from", node.Forward, "--for", "redis6")
}

func TestTargets(t *testing.T) {
	t.Parallel()
	node, all := harness.StartRondo(t, harness.Options{}), kits(t)
	c := connect(t, node.Clients, 0)
	odd := map[string]string{"1-1": strings.Repeat("x", 16378), "2-1": strings.Repeat("y", 1<<21-6)}
	for _, id := range []string{"1-1", "2-1"} {
		must(t, c.Do(t.Context(), "XADD", "odd", id, "f", odd[id], "g", "end").Err())
	}
	readsOdd := func(addr string) {
		t.Helper()
		entries, err := connect(t, addr, 0).XRevRange(t.Context(), "odd", "+", "-").Result()
		if must(t, err); len(entries) != 2 || entries[0].Values["f"] != odd["2-1"] || entries[1].Values["f"] != odd["1-1"] {
			t.Error("the entries differ")
		}
	}
	readsOdd(all[0].load(t, exported(t, "only for Redis 7.0", "--from", node.Clients)))

	send(t, c, func(do func(...any)) {
		addCollections(do, "large:", 1500)
		addCollections(do, "small:", 3)
		do("HEXPIRE", "large:hash", 5000, "FIELDS", 2, "e1", "e999")
		do("HEXPIRE", "large:hash", 4000, "FIELDS", 1, "e5")
		do("HEXPIRE", "small:hash", 5000, "FIELDS", 1, "e1")
	})
	notExported(t, "--drop-field-ttls", "--from", node.Clients, "--for", "redis7")
	dropped := all[0].load(t, exported(t, "lost their TTL: 4.", "--from", node.Clients, "--for", "redis7", "--drop-field-ttls"))
	if n := connect(t, dropped, 0).HLen(t.Context(), "large:hash").Val(); n != 1500 {
		t.Errorf("%d fields without their TTLs", n)
	}
	for _, k := range all[1:] {
		loaded := k.load(t, exported(t, "The file is for", "--from", node.Clients, "--for", k.target))
		readsOdd(loaded)
		same(t, node.Clients, loaded)
	}

	must(t, c.Del(t.Context(), "odd").Err())
	file := exported(t, "only for Redis 8", "--from", node.Clients)
	for _, k := range all {
		if k.target == "redis8" {
			same(t, node.Clients, k.load(t, file))
		} else if k.accepts(file) {
			t.Errorf("%s accepts field TTLs of Redis 8", k.check)
		}
	}
}

func TestPasswordAndTLS(t *testing.T) {
	t.Parallel()
	cert, key, _ := testcert.SelfSigned(t)
	node := harness.StartRondo(t, harness.Options{Flags: []string{"--tls.cert", cert, "--tls.key", key}})
	c := harness.Dial(t, node.Clients)
	c.Do("SET", "k", "the value")
	c.Do("ACL", "SETUSER", "backup", "on", ">b", "%R~*", "+sync", "+replconf")
	c.Do("CONFIG", "SET", "requirepass", "secret")
	notExported(t, "needs a password", "--from", node.Clients)
	notExported(t, "WRONGPASS", "--from", node.Clients, "--password", "guess")
	notExported(t, "certificate", "--from", "rediss://:secret@"+node.Clients)
	for _, login := range []string{":secret", "backup:b"} {
		file, err := os.ReadFile(exported(t, "keys 1,", "--from", "rediss://"+login+"@"+strings.Replace(node.Clients, "127.0.0.1", "localhost", 1), "--cacert", cert))
		if must(t, err); !bytes.Contains(file, []byte("the value")) {
			t.Error("the value is missing")
		}
	}
}
