package dropin

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/node/inprocess"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o600))
}

// newImage returns an image without volumes, and enters its directory Data.
func newImage(t *testing.T) (im *Image, env []string) {
	root := t.TempDir()
	im = &Image{Data: root + "/data", Home: root + "/home", Mounts: root + "/mounts"}
	write(t, im.Mounts, "1 0 0:1 / / rw - overlay overlay rw\n")
	must(t, errors.Join(os.Mkdir(im.Data, 0o755), os.Mkdir(im.Home, 0o755)))
	t.Chdir(im.Data)
	return im, []string{"RONDO_DIR=" + im.DefaultDir(), "RONDO_LISTEN=0.0.0.0:6379"}
}

func ignore(string) {}

func TestPlanInTheImage(t *testing.T) {
	for _, tc := range []struct {
		args, env string
		volume    bool
		want      string // directory, listen, cluster.commands and open ports
	}{
		{want: "data/rondo-data 0.0.0.0:6379 false [6379]"},
		{args: "--port 6380", want: "data/rondo-data 0.0.0.0:6380 false [6380]"},
		{args: "--bind 127.0.0.1", want: "data/rondo-data 127.0.0.1:6379 false [6379]"},
		{args: "--protected-mode yes", want: "data/rondo-data 0.0.0.0:6379 false []"},
		{args: "--dir ../other", want: "other/rondo-data 0.0.0.0:6379 false []"},
		{args: "--dir ../other --protected-mode no", want: "other/rondo-data 0.0.0.0:6379 false [6379]"},
		{env: "RONDO_PROTECTED_MODE=yes", want: "data/rondo-data 0.0.0.0:6379 false []"},
		{env: "RONDO_LISTEN=:7000 RONDO_CLUSTER_COMMANDS=yes", want: "data/rondo-data :7000 true [7000]"},
		{env: "RONDO_JOIN=127.0.0.1:7001 RONDO_INSECURE=yes", want: "data/rondo-data 0.0.0.0:6379 true []"},
		{env: "RONDO_DIR=mine", want: "data/mine 0.0.0.0:6379 true []"},
		{volume: true, want: "home/data 0.0.0.0:6379 true []"},
		{volume: true, args: "--appendonly yes", want: "home/data 0.0.0.0:6379 false []"},
	} {
		im, env := newImage(t)
		if tc.volume {
			write(t, im.Mounts, "2 1 0:2 / "+im.Home+" rw - ext4 /dev/sda rw\n")
		}
		p, err := NewPlan(strings.Fields(tc.args), append(env, strings.Fields(tc.env)...), im, ignore)
		must(t, err)
		s := p.Settings
		got := fmt.Sprint(strings.TrimPrefix(s.Dir, filepath.Dir(im.Data)+"/"), " ", s.Listen, " ", s.ClusterCommands, p.OpenPorts)
		if got != tc.want || !s.ProtectedMode {
			t.Errorf("%+v: got %s, protected-mode %v", tc, got, s.ProtectedMode)
		}
	}
}

func TestPlanOutsideTheImage(t *testing.T) {
	im, _ := newImage(t)
	write(t, "redis.conf", "requirepass old\nuser app on >pw ~app:* +@read\nmaxclients 50\n")
	p, err := NewPlan([]string{"redis.conf", "--requirepass", "new"}, nil, nil, ignore)
	must(t, err)
	s := p.Settings
	if got, want := fmt.Sprintln(s.Dir, s.RequirePass, s.MaxClients, p.OpenPorts), im.Data+"/rondo-data new 50 []\n"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if users := p.Flags.Lookup("users").Value.String(); !strings.Contains(users, "~app:*") {
		t.Errorf("the users are %s", users)
	}
}

func TestPlanRefuses(t *testing.T) {
	im, env := newImage(t)
	for args, want := range map[string]string{
		"--replicaof master 6379":                            "replicaof is refused",
		"--slaveof master 6379":                              "replicaof is refused",
		"--cluster-enabled yes":                              "cluster-enabled yes is refused",
		"--port 1 --requirpass x":                            "does not know this directive",
		"--requirepass":                                      "has no value",
		"--daemonize yes":                                    "stays in the foreground",
		"--memory.limit 1gb":                                 "RONDO_MEMORY_LIMIT",
		"--tls-port 6380 --tls-cert-file c --tls-key-file k": "tls-port",
	} {
		if _, err := NewPlan(strings.Split(args, " "), env, im, ignore); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", args, err, want)
		}
	}
}

// aofOf returns an append-only file that sets one key.
func aofOf(key string) string {
	return fmt.Sprintf("*3\r\n$3\r\nSET\r\n$%d\r\n%s\r\n$1\r\n1\r\n", len(key), key)
}

// rdbOf returns an RDB file with one short key, and without a checksum.
func rdbOf(key string) string {
	return fmt.Sprintf("REDIS0009\xfe\x00\x00%c%s\x011\xff\x00\x00\x00\x00\x00\x00\x00\x00", len(key), key)
}

func prepare(ctx context.Context, args ...string) error {
	p, err := NewPlan(args, nil, nil, ignore)
	if err != nil {
		return err
	}
	return p.Prepare(ctx)
}

// wantKeys starts a node without a password on the data directory.
func wantKeys(t *testing.T, want ...string) {
	t.Helper()
	n, err := inprocess.Start(t.Context(), inprocess.Options{Dir: storeName})
	must(t, err)
	defer func() { must(t, n.Close()) }()
	client := endpoint.Endpoint{Addr: n.Addr}.Client(0)
	defer func() { must(t, client.Close()) }()
	got, err := client.Do(t.Context(), "KEYS", "*").StringSlice()
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the keys are %q, %v; want %q", got, err, want)
	}
}

func TestImportsTheFileThatRedisLoads(t *testing.T) {
	const manifest = "appendonlydir/appendonly.aof.manifest"
	all := map[string]string{
		"dump.rdb": rdbOf("rdb"), "other.rdb": rdbOf("other"), "appendonly.aof": aofOf("old") + "*3\r\n$3\r\nSE",
		manifest: "file appendonly.aof.1.incr.aof seq 1 type i\n", "appendonlydir/appendonly.aof.1.incr.aof": aofOf("aof"),
	}
	for _, tc := range []struct{ args, without, want string }{
		{want: "rdb"},
		{args: "--dbfilename other.rdb", want: "other"},
		{args: "--appendonly yes", want: "aof"},
		{args: "--appendonly yes", without: manifest, want: "old"},
		{without: "dump.rdb", want: "aof"},
	} {
		t.Chdir(t.TempDir())
		for path, text := range all {
			if path != tc.without {
				write(t, path, text)
			}
		}
		must(t, prepare(t.Context(), strings.Fields(tc.args)...))
		write(t, "dump.rdb", rdbOf("later"))
		must(t, prepare(t.Context()))
		wantKeys(t, tc.want)
	}
}

func TestFailedImportLeavesNoDataDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	fails := func(cause string) {
		t.Helper()
		if err := prepare(t.Context()); err == nil || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want %q", err, cause)
		}
		if exists(storeName) {
			t.Fatal("there is a data directory")
		}
	}
	must(t, os.Symlink("unmounted/dump.rdb", "dump.rdb"))
	fails("no such file")
	must(t, os.Remove("dump.rdb"))
	write(t, "dump.rdb", rdbOf("cut")[:16])
	fails("the import of")
	must(t, os.Remove("dump.rdb"))
	write(t, "appendonlydir/appendonly.aof.1.incr.aof", aofOf("lost"))
	fails("no manifest")
	must(t, os.RemoveAll("appendonlydir"))
	fails("interrupted import")
}

func TestInterruptedImportIsRedone(t *testing.T) {
	t.Chdir(t.TempDir())
	write(t, "dump.rdb", rdbOf("partial"))
	must(t, prepare(t.Context()))
	must(t, os.Rename(storeName, stagingOf(storeName))) // as after a crash before the rename
	write(t, "dump.rdb", rdbOf("whole"))
	must(t, prepare(t.Context()))
	wantKeys(t, "whole")
}
