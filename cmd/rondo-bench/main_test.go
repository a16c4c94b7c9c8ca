package main

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/embedded"
	"github.com/rondokv/rondo/test/harness"
)

// patience is too long for a slow machine to reach.
const patience = "2m"

func TestMain(m *testing.M) {
	_ = os.Unsetenv("GOGC") // the nodes of these tests tune their garbage collector as in production
	_ = os.Setenv("RONDO_OPERATION_TIMEOUT", patience)
	os.Exit(harness.Main(m))
}

// command runs one command line in this process.
func command(t *testing.T, args ...string) (code int, out, errs string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code = cli.Process{Out: &stdout, Err: &stderr}.Execute(t.Context(), newBench(), args)
	return code, stdout.String(), stderr.String()
}

func TestHelpFitsATerminal(t *testing.T) {
	_, page, _ := command(t, "--help")
	if !strings.Contains(page, "--pipeline") || !strings.Contains(page, "compare") {
		t.Error(page)
	}
	for _, cmd := range newBench().Commands() {
		code, out, _ := command(t, cmd.Name(), "--help")
		if code != 0 || !strings.Contains(out, "Usage:\n  "+cmd.CommandPath()) {
			t.Errorf("%s: exit status %d:\n%s", cmd.Name(), code, out)
		}
		page += out
	}
	for line := range strings.SplitSeq(page, "\n") {
		if len([]rune(line)) > 80 {
			t.Errorf("too long: %s", line)
		}
	}
}

func TestMistakes(t *testing.T) {
	for line, want := range map[string]string{
		"compare":     "rondo-bench: there is no rondo to measure at ", // beside the test binary
		"ocmpare":     `did you mean "compare"?`,
		"--port 7000": "--addr HOST:PORT",
	} {
		if code, out, errs := command(t, strings.Fields(line)...); code != 1 || out != "" || !strings.Contains(errs, want) {
			t.Errorf("rondo-bench %s: exit status %d, want 1 and %q:\n%s%s", line, code, want, out, errs)
		}
	}
}

// The test of this name in cmd/rondo has the same forms.
func TestAllFlagsTakeTheSameDurations(t *testing.T) {
	forms := map[string]string{
		"500ms": "0.5s", "1.5s": "1500ms", "1m30s": "90s", "0.0025d": "216s", "12h": "720m", "1d12h": "36h", "1.5d": "36h", "2w": "336h", "30d": "720h",
	}
	root := newBench()
	for _, cmd := range append(root.Commands(), root) {
		checked := 0
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Value.Set("1h30m") != nil || f.Value.Set("no duration") == nil {
				return
			}
			checked++
			for text, same := range forms {
				err := f.Value.Set(text)
				got := f.Value.String()
				if err != nil || f.Value.Set(same) != nil || got != f.Value.String() {
					t.Errorf("%s --%s %s: %q, %v; want %q", cmd.CommandPath(), f.Name, text, got, err, same)
				}
			}
		})
		if checked == 0 {
			t.Errorf("no flag of %s was checked", cmd.CommandPath())
		}
	}
}

func TestBench(t *testing.T) {
	t.Parallel()
	n, err := embedded.Start(t.Context(), embedded.Config{Dir: t.TempDir(), Settings: map[string]string{"operation-timeout": patience}})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	code, out, errs := command(t, "--addr", n.Addr(), "--requests", "2000", "--keys", "50", "--clients", "2", "--pipeline", "8", "--load-first")
	if code != 0 || !strings.Contains(out, "loaded 50 keys") || !strings.Contains(out, "p99") {
		t.Errorf("exit status %d\n%s\n%s", code, out, errs)
	}
	if got := harness.Dial(t, n.Addr()).Do("DBSIZE"); got != ":50\r\n" {
		t.Errorf("DBSIZE = %q", got)
	}
	code, out, errs = command(t, "--addr", n.Addr(), "--requests", "20", "--keys", "50", "--rate", "1000", "--read-ratio", "1", "--distribution", "zipfian")
	if code != 0 || !strings.Contains(out, "50 zipfian keys") {
		t.Errorf("GETs at a constant rate ignore --distribution: exit status %d\n%s\n%s", code, out, errs)
	}
	if code, _, errs := command(t, "--addr", n.Addr(), "--distribution", "normal"); code != 1 || !strings.Contains(errs, "uniform or zipfian") {
		t.Errorf("a bad option: exit status %d, %s", code, errs)
	}
}
