//go:build blackbox

package backups

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const password = "open-sesame"

// site is a ring of three with a password, and its repository.
type site struct {
	*testing.T
	nodes    []*harness.Node
	ring     *harness.Ring
	location string
	env      []string
	s3       *harness.S3 // nil: the repository is a directory
	filled   int         // see fill
}

// startSite starts a ring whose backup.to is in s3, or in a directory if that is nil.
func startSite(t *testing.T, s3 *harness.S3, wrapper ...string) *site {
	s := &site{T: t, s3: s3, location: filepath.Join(t.TempDir(), "repository")}
	if s3 != nil {
		s.location, s.env = s3.Location("ring"), s3.Env()
	}
	s.ring = harness.StartRing(t, 3, harness.Options{Env: s.env, Wrapper: wrapper,
		Flags: []string{"--partition.slots", "1024", "--operation-timeout", "10s", "--backup.to", s.location, "--transfer.rate", "off"}})
	s.nodes = s.ring.Nodes
	return s
}

// step runs a part of a story, and ends the story if that fails.
func (s *site) step(name string, do func()) {
	story := s.T
	defer func() { s.T = story }()
	if !story.Run(name, func(t *testing.T) { s.T = t; do() }) {
		story.FailNow()
	}
}

func (s *site) do(want string, command ...string) {
	s.Helper()
	if got := harness.Dial(s, s.nodes[0].Forward).Do(command...); !strings.Contains(got, want) {
		s.Fatalf("%q = %q; want %q", command, got, want)
	}
}

func (s *site) await(what string, done func() bool) {
	s.Helper()
	harness.Until(s, 90*time.Second, what, done)
}

// bulk is the value of the key bulk:i. It cannot be compressed.
func bulk(i int) string {
	value := make([]byte, 64<<10)
	_, _ = rand.NewChaCha8([32]byte{byte(i), byte(i >> 8)}).Read(value)
	return string(value)
}

// fill adds keys with so many MiB to every node.
func (s *site) fill(mebibytes int) {
	c := harness.Dial(s, s.nodes[0].Forward)
	c.Do("CONSISTENCY", "ALL")
	for range 16 * mebibytes {
		if got := c.Do("SET", fmt.Sprint("bulk:", s.filled), bulk(s.filled)); got != "+OK\r\n" {
			s.Fatal(got)
		}
		s.filled++
	}
}

// command is a run of rondo.
type command struct {
	*exec.Cmd
	t        *testing.T
	out, err bytes.Buffer
	ended    chan struct{}
}

func (s *site) start(args ...string) *command {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 3*time.Minute)
	s.Cleanup(cancel)
	c := &command{Cmd: exec.CommandContext(ctx, s.nodes[0].Binary(), args...), t: s.T, ended: make(chan struct{})}
	c.Env, c.Stdout, c.Stderr = append([]string{"HOME=" + s.TempDir()}, s.env...), &c.out, &c.err
	if err := c.Start(); err != nil {
		s.Fatal(err)
	}
	go func() {
		_ = c.Wait() // expect checks the status
		close(c.ended)
	}()
	return c
}

// expect waits for the command, and checks its exit status and what it has printed.
func (c *command) expect(status int, texts ...string) *command {
	c.t.Helper()
	<-c.ended
	all := c.out.String() + c.err.String()
	if c.ProcessState.ExitCode() != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(all, text) }) {
		c.t.Fatalf("%q: status %d; want %d and %q:\n%s", c.Args[1:], c.ProcessState.ExitCode(), status, texts, all)
	}
	if !slices.Contains(c.Args, "--json") {
		c.t.Logf("$ rondo %s\n%s", strings.Join(c.Args[1:], " "), all)
	}
	return c
}

func decode[T any](t *testing.T, text []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(text, &value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return value
}

// backUp starts rondo admin backup at the first node.
func (s *site) backUp(args ...string) *command {
	return s.start(append([]string{"admin", "backup", "--addr", s.nodes[0].Admin}, args...)...)
}

// repository starts a subcommand of rondo backup.
func (s *site) repository(verb string, args ...string) *command {
	return s.start(append([]string{"backup", verb, s.location}, args...)...)
}

// status is the JSON of rondo admin backup.
type status struct {
	Finished bool
	Nodes    []nodeStatus
}

type nodeStatus struct {
	Name, Stage string
	Paused      bool
	All         int64 `json:"all_bytes"`
	Uploaded    int64 `json:"uploaded_bytes"`
}

// state returns the state of the newest backup of a name, as rondo backup list shows it.
func (s *site) state(name string) (state string) {
	s.Helper()
	type listing struct {
		Backups []struct{ Name, State string }
	}
	for _, b := range decode[listing](s.T, s.repository("list", "--json").expect(0).out.Bytes()).Backups {
		if b.Name == name {
			state = b.State
		}
	}
	return state
}

// slowBackup starts a backup of new data, and returns while all nodes upload slowly. The caller must call hurry.
func (s *site) slowBackup(name string) *command {
	s.Helper()
	s.fill(1)
	// The rate for the checksums is fixed when the backup begins, while that of the upload may change.
	s.do("+OK", "CONFIG", "SET", "transfer.rate", "1mb")
	c := s.backUp(name)
	reached := func(stages ...string) func() bool {
		return func() bool {
			select {
			case <-c.ended:
				s.Fatalf("the backup has ended early:\n%s%s", &c.out, &c.err)
			default:
			}
			page, err := s.nodes[0].Page("/admin/backup?name=" + name)
			if err != nil {
				s.Fatal(err)
			}
			return !slices.ContainsFunc(decode[status](s.T, page).Nodes, func(n nodeStatus) bool {
				return !slices.Contains(stages, n.Stage) || n.Stage == "uploading" && n.Uploaded == 0
			})
		}
	}
	s.await("all nodes have made their copies", reached("checking", "uploading"))
	s.do("+OK", "CONFIG", "SET", "transfer.rate", "64kb")
	s.await("all nodes upload", reached("uploading"))
	return c
}

func (s *site) hurry() { s.do("+OK", "CONFIG", "SET", "transfer.rate", "off") }

// files returns the sizes of the stored files, by their keys in the repository.
func (s *site) files() map[string]int64 {
	sizes := map[string]int64{}
	if s.s3 != nil {
		for key, size := range s.s3.Objects("ring/files/") {
			sizes[strings.TrimPrefix(key, "ring/")] = size
		}
		return sizes
	}
	err := fs.WalkDir(os.DirFS(s.location), "files", func(key string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err == nil {
			sizes[key] = info.Size()
		}
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
	return sizes
}

func (s *site) flipByte(key string) {
	if s.s3 != nil {
		s.s3.FlipByte("ring/" + key)
		return
	}
	name := filepath.Join(s.location, key)
	data, err := os.ReadFile(name)
	if err != nil {
		s.Fatal(err)
	}
	data[len(data)/2] ^= 1
	if err := os.WriteFile(name, data, 0o600); err != nil {
		s.Fatal(err)
	}
}

// noLocalCopies checks that no node has a backup in its data directory.
func (s *site) noLocalCopies() {
	s.Helper()
	for _, n := range s.nodes {
		if left, _ := filepath.Glob(filepath.Join(n.Dir, "backups", "*", "rows")); len(left) > 0 {
			s.Errorf("a local copy is left: %q", left)
		}
	}
}

func (s *site) lastSuccess(n *harness.Node) float64 {
	s.Helper()
	value, err := n.Metric("rondo_backup_last_success_timestamp_seconds", "")
	if err != nil {
		s.Fatal(err)
	}
	return value
}
