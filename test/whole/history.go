package whole

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

//lint:global a flag of the test binary
var showHistory = flag.Bool("history", false, "print the history of each story, also if it passes")

const (
	// printedLines is how many lines of history are printed, counted back from the first failure.
	printedLines = 20_000
	// keptFailures is how many failures are printed.
	keptFailures = 20
)

// history is what has happened in a story.
type history struct {
	seed uint64
	// lines has the commands, logs and events until the first failure. It is a file, so that it outlasts a panic of a node.
	lines *os.File

	mu       sync.Mutex
	began    time.Time
	ended    bool
	events   []string
	failures []string
	warnings map[string]int
}

func newHistory(t *testing.T, seed uint64) *history {
	lines, err := os.Create(filepath.Join(t.TempDir(), "history"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = lines.Close() }) // the file is deleted anyway
	t.Logf("seed %d keeps its history in %s, in case the process ends early", seed, lines.Name())
	return &history{seed: seed, lines: lines, warnings: map[string]int{}}
}

func (h *history) begin() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.began = time.Now()
}

// end ignores all that follows, since nodes and clients complain when the cluster ends.
func (h *history) end() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ended = true
}

// add appends a line to the history. It also passes the line to keep, unless that is nil.
func (h *history) add(text string, keep func(line string)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ended {
		return
	}
	line := fmt.Sprintf("%10.4f %s", time.Since(h.began).Seconds(), text)
	if len(h.failures) == 0 || *showHistory {
		_, _ = fmt.Fprintln(h.lines, line) // the events and the failures are in memory too
	}
	if keep != nil {
		keep(line)
	}
}

func (h *history) print(w io.Writer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	text, err := os.ReadFile(h.lines.Name())
	lines := slices.Collect(strings.Lines(string(text)))
	if err != nil {
		lines = []string{err.Error()}
	} else if !*showHistory {
		lines = lines[max(len(lines)-printedLines, 0):]
	}
	_, _ = fmt.Fprintf(w, "History:\n%s\nFaults and events of seed %d:\n%s\n", strings.Join(lines, ""), h.seed, strings.Join(h.events, "\n"))
}

// report fails the test if the story has failed. REQUIRES: the story has ended.
func (h *history) report(t *testing.T) {
	if len(h.failures) > 0 || t.Failed() || *showHistory {
		h.print(t.Output())
	}
	if n := len(h.failures); n > 0 {
		t.Errorf("seed %d has %d failures:\n%s", h.seed, n, strings.Join(h.failures[:min(n, keptFailures)], "\n"))
	}
}

// Recordf adds a line to the history, such as a command and its reply.
func (c *Cluster) Recordf(format string, args ...any) {
	c.history.add(fmt.Sprintf(format, args...), nil)
}

// Eventf adds a line to the history, and to the short list of faults and events.
func (c *Cluster) Eventf(format string, args ...any) {
	h := c.history
	h.add(fmt.Sprintf(format, args...), func(line string) { h.events = append(h.events, line) })
}

// Failf fails the story, which goes on. Any goroutine may call it.
func (c *Cluster) Failf(format string, args ...any) {
	h := c.history
	h.add("FAILURE: "+caller()+": "+fmt.Sprintf(format, args...), func(line string) { h.failures = append(h.failures, line) })
}

// caller returns the line that has found a failure: the innermost line of a test, or else the line of a workload.
func caller() (line string) {
	for depth := 1; ; depth++ {
		_, path, number, ok := runtime.Caller(depth)
		file := filepath.Base(path)
		switch {
		case !ok:
			return line
		case strings.HasSuffix(file, "_test.go"):
			return fmt.Sprint(file, ":", number)
		case line == "" && file != "history.go":
			line = fmt.Sprint(file, ":", number)
		}
	}
}

// Check fails the story if err is not nil.
func (c *Cluster) Check(err error) {
	if err != nil {
		c.Failf("%v", err)
	}
}

// Fatalf fails the story and ends it. Only the story's own goroutine may call it.
func (c *Cluster) Fatalf(format string, args ...any) {
	c.Failf(format, args...)
	c.t.FailNow()
}

func (c *Cluster) must(err error) {
	if err != nil {
		c.Fatalf("%v", err)
	}
}

// TakeWarnings returns how often the nodes have logged each warning and error since the last call.
func (c *Cluster) TakeWarnings() map[string]int {
	h := c.history
	h.mu.Lock()
	defer h.mu.Unlock()
	taken := maps.Clone(h.warnings)
	clear(h.warnings)
	return taken
}

// logHandler adds the log of a process to the history.
type logHandler struct {
	process *process
	attrs   []slog.Attr
}

func (l logHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo && !l.process.abandoned.Load()
}

func (l logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logHandler{l.process, slices.Concat(l.attrs, attrs)}
}

func (l logHandler) WithGroup(string) slog.Handler { return l }

func (l logHandler) Handle(_ context.Context, r slog.Record) error {
	m, text := l.process.machine, r.Level.String()+" "+r.Message
	kind := text
	r.AddAttrs(l.attrs...)
	r.Attrs(func(a slog.Attr) bool {
		text += " " + a.String()
		return true
	})
	h := m.cluster.history
	h.add(fmt.Sprintf("%s %.500s", m.Name, text), func(string) {
		if r.Level >= slog.LevelWarn {
			h.warnings[kind]++
		}
	})
	return nil
}
