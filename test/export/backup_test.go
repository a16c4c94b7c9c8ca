//go:build blackbox

package export

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// rondo runs a command, and checks its exit status, its output, and that it leaves no temporary file.
func rondo(t *testing.T, status int, message string, args ...string) {
	t.Helper()
	cmd, temporary, began := exec.CommandContext(t.Context(), os.Getenv("RONDO_BIN"), args...), t.TempDir(), time.Now()
	cmd.Env = []string{"TMPDIR=" + temporary}
	out, err := cmd.CombinedOutput()
	left, _ := os.ReadDir(temporary)
	if cmd.ProcessState.ExitCode() != status || !strings.Contains(string(out), message) || len(left) > 0 {
		t.Fatalf("rondo %q: %v, left %v; want status %d and %q in:\n%s", args, err, left, status, message, out)
	}
	t.Logf("$ rondo %s (%.1f s, %.1f s of CPU)\n%s", strings.Join(args, " "), time.Since(began).Seconds(),
		(cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds(), out)
}

func expect(t *testing.T, addr string, db int, want string, command ...any) {
	t.Helper()
	got, err := connect(t, addr, db).Do(t.Context(), command...).Result()
	if err != nil || fmt.Sprint(got) != want {
		t.Fatalf("%v in database %d: %.200s, %v; want %s", command, db, fmt.Sprint(got), err, want)
	}
}

// TestKeysOfLocalBackup has a database with one slot, and a key that is loaded in parts.
func TestKeysOfLocalBackup(t *testing.T) {
	t.Parallel()
	node := harness.StartRondo(t, harness.Options{Flags: []string{"--databases.one-slot", "2", "--partition.slots", "1024"}})
	addr, dir, long := node.Forward, filepath.Join(node.Dir, "backups", "monday"), strings.Repeat("x", 200<<10)
	send(t, connect(t, addr, 2), func(do func(...any)) {
		do("FUNCTION", "LOAD", library)
		do("MSET", "a:lost", "old", "a:changed", "old", "b:lost", "old")
		do("RPUSH", "a:large lost", long, long, long)
		do("RPUSH", "a:large changed", long, long, long)
		do("XADD", "a:stream", "1-1", "f", long[:16378])
		do("HSET", "a:hash", "f", "old")
		do("HEXPIREAT", "a:hash", 5_000_000_000, "FIELDS", 1, "f")
	})
	rondo(t, 0, "done", "admin", "backup", "monday", "--addr", node.Admin)
	send(t, connect(t, addr, 2), func(do func(...any)) {
		do("FUNCTION", "FLUSH")
		do("DEL", "a:lost", "b:lost", "a:large lost", "a:stream")
		do("MSET", "a:changed", "new", "a:large changed", "new", "a:hash", "new", "a:later", "new")
	})
	restore := func(status int, message string, flags ...string) {
		t.Helper()
		rondo(t, status, message, append([]string{"backup", "restore-keys", dir, "--to", addr}, flags...)...)
	}
	restore(1, "Keys restored: 3.\nKeys skipped because they exist: 3.", "--prefix", "a:")
	expect(t, addr, 2, "[old <nil> new new new]", "MGET", "a:lost", "b:lost", "a:changed", "a:large changed", "a:hash")
	expect(t, addr, 2, "3", "LLEN", "a:large lost")
	expect(t, addr, 2, "-1", "TTL", "a:large lost")
	expect(t, addr, 2, "7", "DBSIZE")
	expect(t, addr, 2, "[]", "FUNCTION", "LIST")
	restore(1, `Not restored: key "a:changed" in database 2`, "--prefix", "a:")
	restore(1, `Not restored: key "a:large changed" in database 2`, "--prefix", "a:large")
	restore(0, "Keys restored: 7.", "--db", "2", "--replace")
	restore(0, "Keys skipped because they exist: 7.", "--all")
	restore(1, "either --all or", "--all", "--db", "2")
	expect(t, addr, 2, "[old old new]", "MGET", "a:changed", "b:lost", "a:later")
	expect(t, addr, 2, "[5000000000]", "HEXPIRETIME", "a:hash", "FIELDS", 1, "f")

	file := newFile(t)
	rondo(t, 0, "keys 1, function libraries 1", "export", "--backup", dir, "--db", "2:9", "--prefix", "b:", file)
	expect(t, redis7Kit(t).load(t, file), 9, "old", "GET", "b:lost")
	if testing.Short() {
		testenv.SkipPart(t, "further options", "runs only without -short")
		return
	}
	restore(1, "select keys")
	restore(1, "no key of the backup matches", "--prefix", "c:")
	notExported(t, "no key of the backup matches", "--backup", dir, "--prefix", "c:")
	restore(1, "0 to 15", "--db", "2:16")
	notExported(t, "--prefix needs --backup", "--from", addr, "--prefix", "a:")
	notExported(t, "--level is for a running node", "--backup", dir, "--level", "ONE")
	notExported(t, "--drop-field-ttls", "--backup", dir, "--for", "redis7")
	files, err := filepath.Glob(filepath.Join(dir, "rows", "MANIFEST*"))
	must(t, err)
	must(t, os.WriteFile(files[0], []byte("damaged"), 0o600))
	restore(1, "The cluster is unchanged", "--db", "2:3")
	expect(t, addr, 3, "0", "DBSIZE")
}

func TestSiblingsOfABackup(t *testing.T) {
	t.Parallel()
	node := harness.StartRondo(t, harness.Options{Flags: []string{"--keyspaces", `[{prefix: "cart:", conflict: siblings}]`, "--partition.slots", "1024"}})
	addr, dir := node.Forward, filepath.Join(node.Dir, "backups", "monday")
	expect(t, addr, 2, "OK", "SET", "cart:7", "eggs", "CTX", "")
	expect(t, addr, 2, "OK", "SET", "cart:7", "bread", "CTX", "")
	rondo(t, 0, "done", "admin", "backup", "monday", "--addr", node.Admin)
	rondo(t, 0, "Keys restored: 1.", "backup", "restore-keys", dir, "--db", "2:3", "--to", addr)
	reply, err := connect(t, addr, 3).Do(t.Context(), "GETCTX", "cart:7").Slice()
	if err != nil || fmt.Sprint(reply[1]) != "[bread eggs]" {
		t.Errorf("the restored cart: %v, %v", reply, err)
	}
	const notice = `left out the older siblings (1) of the key "cart:7" of database 2`
	for _, from := range [][]string{{"--backup", dir}, {"--from", addr}} {
		notExported(t, `key "cart:7" of database 2: it has siblings`, from...)
		rondo(t, 0, notice, "export", from[0], from[1], "--drop-siblings", newFile(t))
	}
	other := harness.StartRondo(t, harness.Options{}).Forward
	rondo(t, 1, "SIBLINGS the key has several values", "import", "redis://"+addr, "--to", other, "--state", t.TempDir())
}

// TestKeysOfClusterBackup reads backups in which no member has all keys.
func TestKeysOfClusterBackup(t *testing.T) {
	if testing.Short() {
		t.Skip("the full form runs it")
	}
	keyFile, location := filepath.Join(t.TempDir(), "key"), filepath.Join(t.TempDir(), "repository")
	public, err := exec.Command(os.Getenv("RONDO_BIN"), "backup", "keygen", keyFile).Output()
	must(t, err)
	nodes := harness.StartRing(t, 4, harness.Options{Flags: []string{"--operation-timeout", "10s", "--backup.public-keys", strings.TrimSpace(string(public))}}).Nodes
	addr, redis7 := nodes[0].Forward, redis7Kit(t)
	fill(t, addr)
	send(t, connect(t, addr, 0), func(do func(...any)) {
		for i := range harness.Number(t, "EXTRACT_KEYS", 100_000, 0) {
			do("SET", fmt.Sprint("many:", i), fmt.Sprintf("%0100d", i))
		}
		addCollections(do, "large:", harness.Number(t, "EXTRACT_ELEMENTS", 50_000, 0))
		addStream(do, "large:stream", 4000)
		do("EXPIRE", "large:set", 5000)
		do("SETRANGE", "large:string", 5<<20, "end")
	})
	export := func(flags ...string) string {
		file := newFile(t)
		rondo(t, 0, "function libraries 1", append([]string{"export", file}, flags...)...)
		loaded := redis7.load(t, file)
		same(t, addr, loaded)
		return loaded
	}
	rondo(t, 0, "done", "admin", "backup", "monday", "--to", "local", "--addr", nodes[0].Admin)
	var dirs []string
	for _, n := range nodes {
		dirs = append(dirs, "--backup="+filepath.Join(n.Dir, "backups", "monday"))
	}
	export(dirs...)
	notExported(t, "partition", dirs[0])

	nodes[3].Kill()
	rondo(t, 1, "is finished", "admin", "backup", "tuesday", "--to", location, "--addr", nodes[0].Admin)
	notExported(t, "backup.key-file", "--backup", "latest", "--from", location)
	before := export("--backup", "latest", "--from", location, "--backup.key-file", keyFile)

	expect(t, addr, 0, "OK", "FLUSHDB")
	restore := []string{"backup", "restore-keys", "latest", "--from", location, "--backup.key-file", keyFile, "--db", "0", "--to", nodes[1].Clients}
	rondo(t, 0, "Keys restored", restore...)
	rondo(t, 0, "Keys restored: 0.", restore...)
	same(t, before, addr)
}
