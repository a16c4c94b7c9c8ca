//go:build blackbox

package django

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// backend is a cache backend of Django for Redis.
type backend struct {
	name, class string
}

func backends() []backend {
	return []backend{
		{"builtin", "django.core.cache.backends.redis.RedisCache"},
		{"django-redis", "django_redis.cache.RedisCache"},
	}
}

// report is what the application has seen since its last report.
type report struct {
	Counts  map[string]int // of Django's methods, and of hits
	Faults  []string
	Written int // bytes of values, since the start
}

// app is a running testdata/app.py.
type app struct {
	t        *testing.T
	cmd      *exec.Cmd
	commands io.Writer
	reports  *json.Decoder
	stderr   bytes.Buffer
}

// startApp starts the application for a cache of size bytes. Its workers begin with the first command "use".
func startApp(t *testing.T, python, class string, size int, nodes []*harness.Node) *app {
	t.Helper()
	args := []string{"testdata/app.py", class, strconv.Itoa(size)}
	for _, n := range nodes {
		args = append(args, "redis://"+n.Forward+"/1")
	}
	ctx, cancel := context.WithTimeout(t.Context(), 15*time.Minute) // against a hang
	a := &app{t: t, cmd: exec.CommandContext(ctx, python, args...)}
	a.cmd.Stderr = &a.stderr
	in, err := a.cmd.StdinPipe()
	harness.Must(t, err)
	out, err := a.cmd.StdoutPipe()
	harness.Must(t, err)
	a.commands, a.reports = in, json.NewDecoder(out)
	t.Cleanup(func() {
		cancel()
		_ = a.cmd.Wait() // it was killed
	})
	harness.Must(t, a.cmd.Start())
	return a
}

// do runs a command of the application, and calls look four times a second until the command has ended.
func (a *app) do(look func(), command ...any) (r report) {
	a.t.Helper()
	done := make(chan error, 1)
	go func() {
		_, err := fmt.Fprintln(a.commands, command...)
		if err == nil {
			err = a.reports.Decode(&r)
		}
		done <- err
	}()
	for tick := time.Tick(250 * time.Millisecond); ; {
		select {
		case <-tick:
			look()
		case err := <-done:
			if err != nil {
				ended := a.cmd.Wait()
				a.t.Fatalf("%v: %v; the application has ended: %v\n%s", command, err, ended, &a.stderr)
			}
			return r
		}
	}
}
