//go:build blackbox

package cli

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

// logrotate renames the log file and sends SIGHUP. The node continues, and logs to a new file, also while its cluster is forming.
func TestHangupOpensTheLogAnew(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	log := filepath.Join(t.TempDir(), "rondo.log")
	says := func(part string) {
		t.Helper()
		eventually(t, func() error {
			b, err := os.ReadFile(log)
			if err == nil && !strings.Contains(string(b), part) {
				err = fmt.Errorf("the log does not say %q:\n%s", part, b)
			}
			return err
		})
	}
	rotate := func() {
		t.Helper()
		if err := errors.Join(os.Rename(log, log+".1"), c.running[0].Process.Signal(syscall.SIGHUP)); err != nil {
			t.Fatal(err)
		}
		says("log.file is reopened")
	}
	c.start(t, 0, "--log.file", log)
	says("waiting for")
	rotate()
	c.start(t, 1)
	c.ready(t, 0)
	says("msg=ready")
	rotate()
	eventually(t, func() error { return expect(say(t, c.Nodes[0].Forward, "SET a b"), "+OK") })
	c.stop(t, 0)
	says("msg=stopped")
}

// Without log.file, SIGHUP comes from a terminal that closes, or from a person who expects a reload. The node must continue.
func TestHangupWithoutALogFile(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.start(t, 0)
	c.ready(t, 0)
	if err := c.running[0].Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	eventually(t, func() error {
		if log := c.log(t, 0); !strings.Contains(log, "SIGHUP") {
			return errors.New(log)
		}
		return nil
	})
	if err := expect(say(t, c.Nodes[0].Clients, "SET a b"), "+OK"); err != nil {
		t.Error(err)
	}
}

// rondo dev stops its cluster in order when the terminal closes.
func TestHangupStopsDev(t *testing.T) {
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("this test runs under nohup, and so would rondo dev")
	}
	var errs bytes.Buffer
	cmd, c := startDev(t, &errs, "--nodes", "1", "--port", "0")
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v: %s", err, &errs)
	}
	if _, err := os.Stat(c.Dir); gone(c) != nil || !errors.Is(err, os.ErrNotExist) {
		t.Errorf("it left something: %v, directory %v", gone(c), err)
	}
}

// The reader of the log, such as journald or tee, may end before the node does.
func TestLogReaderEnds(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(c.Nodes[0].Command[0], c.Nodes[0].Command[1:]...)
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // it has ended already unless the test failed
	_ = w.Close()                                // the process has its own
	eventually(t, func() error {
		_, err := adminapi.Client{Addr: c.Nodes[0].Admin}.Get(t.Context(), "/readyz")
		return err
	})
	_ = r.Close() // from now on the log has no reader
	// The stop logs a line before it does anything else. If that write ended the process, the exit status would not be 0.
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("a log line that nobody reads: %v", err)
	}
}
