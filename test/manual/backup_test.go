//go:build blackbox

package manual

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// awaitFlush returns the time of the first flush, once a repository lists it for all databases.
func awaitFlush(t *testing.T, repository string) string {
	t.Helper()
	for poll, deadline := time.Tick(250*time.Millisecond), time.Now().Add(3*time.Minute); ; <-poll {
		out := run(t, os.Getenv("RONDO_BIN"), "backup", "list", repository)
		if m := regexp.MustCompile(`(?m)^flush +(\S+) +all`).FindStringSubmatch(out); m != nil {
			return m[1]
		}
		if time.Now().After(deadline) {
			t.Fatalf("no flush is listed:\n%s", out)
		}
	}
}

// awaitBackup waits until a backup has finished after a time in Unix seconds.
func awaitBackup(t *testing.T, node *harness.Node, after int64) {
	t.Helper()
	harness.Until(t, time.Minute, "an automatic backup", func() bool {
		finished, err := node.Metric("rondo_backup_last_success_timestamp_seconds", "")
		return err == nil && int64(finished) > after
	})
}

func TestUndoFlushAll(t *testing.T) {
	t.Parallel()
	repository, flush := filepath.Join(t.TempDir(), "backups"), ""
	node := harness.StartRondo(t, harness.Options{Flags: []string{"--backup.to", repository}})
	places, times := strings.NewReplacer("s3://backups/rondo", repository, "db1:6379", node.Clients), regexp.MustCompile(`\S+T\S+Z`)
	for _, step := range strings.Split(blocks(t, "backup.md", "console"), "$ ")[1:] {
		command, want, _ := strings.Cut(step, "\n")
		if strings.HasPrefix(command, "rondo backup list") {
			flush = awaitFlush(t, repository)
		} else if strings.HasPrefix(command, "redis-cli SET") {
			awaitBackup(t, node, 0)
		}
		var got string
		switch args := strings.Fields(places.Replace(times.ReplaceAllString(command, flush))); {
		case args[0] == "redis-cli":
			_, got, _ = strings.Cut(replay(t, node, "$ "+command+"\n"), "\n")
		case args[1] == "admin":
			got = run(t, os.Getenv("RONDO_BIN"), append(args[1:], "--addr", node.Admin)...)
		default:
			got = run(t, os.Getenv("RONDO_BIN"), args[1:]...)
		}
		if !strings.HasSuffix(times.ReplaceAllString(got, "TIME"), times.ReplaceAllString(strings.TrimPrefix(want, "...\n"), "TIME")) {
			t.Fatalf("%s prints:\n%s\nthe page shows:\n%s", command, got, want)
		}
	}
	awaitBackup(t, node, time.Now().Unix()) // of the restored node
	if got := harness.Dial(t, node.Clients).Do("GET", "order:7"); !strings.Contains(got, "paid") {
		t.Errorf("the restored key is %q", got)
	}
}

// TestCostOfReplay logs the figures of docs/design/backup.md.
func TestCostOfReplay(t *testing.T) {
	if testing.Short() {
		t.Skip("it is a measurement")
	}
	const pipeline = 100
	sets, repository := harness.Number(t, "SETS", 10_000, 0)/pipeline*pipeline, filepath.Join(t.TempDir(), "backups")
	node := harness.StartRondo(t, harness.Options{Flags: []string{"--backup.to", repository, "--backup.continuous=yes"}})
	run(t, os.Getenv("RONDO_BIN"), "admin", "backup", "--addr", node.Admin)
	c, random, value := harness.Dial(t, node.Clients), rand.NewChaCha8([32]byte{}), make([]byte, 1024)
	for first := 0; first < sets; first += pipeline {
		var batch []byte
		for i := range pipeline {
			_, _ = random.Read(value) // it never fails
			batch = harness.AppendCommand(batch, "SET", fmt.Sprintf("key:%012d", first+i), string(value))
		}
		err := c.Send(batch)
		for i := 0; i < pipeline && err == nil; i++ {
			_, err = c.Receive()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	c.Do("BLPOP", "nothing", "0.01") // so the flush has a later millisecond
	c.Do("FLUSHALL")
	flush := awaitFlush(t, repository)
	size, began := harness.DirBytes(filepath.Join(repository, "segments")), time.Now()
	run(t, os.Getenv("RONDO_BIN"), "admin", "restore", "--at", flush, "--replace", "--addr", node.Admin)
	t.Logf("%d SETs take %.0f bytes each, and are restored in %.1f s", sets, size/float64(sets), time.Since(began).Seconds())
	if got := strings.Count(harness.Dial(t, node.Clients).Do("KEYS", "*"), "key:"); got != sets {
		t.Errorf("%d keys are restored", got)
	}
}
