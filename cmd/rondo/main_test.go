package main

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// actAsRondo makes the test binary act as the program: see start in process_test.go.
const actAsRondo = "TEST_BINARY_IS_RONDO"

func TestMain(m *testing.M) {
	if os.Getenv(actAsRondo) != "" {
		main()
		return
	}
	_ = os.Unsetenv("GOGC")                                     // the nodes of these tests tune their garbage collector as in production
	_ = os.Setenv("RONDO_OPERATION_TIMEOUT", patience.String()) // for child processes, so that a slow machine fails no command
	os.Exit(m.Run())
}

// command runs one command line in this process.
func command(t *testing.T, env []string, args ...string) (code int, out, errs string) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	code = run(t.Context(), args, cli.Process{Env: env, Out: &stdout, Err: &stderr})
	return code, stdout.String(), stderr.String()
}

func TestCommandLine(t *testing.T) {
	for _, tc := range []struct {
		name string
		env  []string
		args []string
		code int
		out  []string
		errs []string
	}{
		{name: "nothing", args: []string{}, code: 1, out: []string{"\nOperate:\n", "\n  server "}, errs: []string{"rondo: a command is missing"}},
		{name: "help", args: []string{"--help"}, out: []string{"speaks the Redis protocol"}},
		{name: "unknown command", args: []string{"sever"}, code: 1, errs: []string{`unknown command "sever" for "rondo"; did you mean "server"?`}},
		{name: "unknown subcommand", args: []string{"config", "prnt"}, code: 1, errs: []string{`did you mean "print"?`}},
		{name: "version", args: []string{"version"}, out: []string{"rondo "}},
		{name: "version as a flag", args: []string{"--version"}, out: []string{"rondo "}},
		{name: "check", args: []string{"config", "check", "--timeout", "5m"}, env: []string{"RONDO_LISTEN=:7001"}, out: []string{"ok: ", "2 of them set"}},
		{name: "check refuses", args: []string{"config", "check", "--timeout", "soon"}, env: []string{"RONDO_PASSWORD=x"}, code: 1,
			errs: []string{"rondo: --timeout: setting timeout", "rondo: environment: unknown setting \"RONDO_PASSWORD\""}},
		{name: "check warns", args: []string{"config", "check"}, env: []string{"RONDO_URL=redis://db1"}, out: []string{"ok: "},
			errs: []string{"rondo: RONDO_URL is no setting and is ignored"}},
		{name: "print", args: []string{"config", "print", "--listen", ":7001"}, out: []string{"listen: :7001", "# --listen", "here :8001"}},
		{name: "print hides passwords", args: []string{"config", "print"}, env: []string{"RONDO_REQUIREPASS=hunter2"}, out: []string{"# requirepass: not shown"}},
		{name: "print shows passwords", args: []string{"config", "print", "--show-secrets"}, env: []string{"RONDO_REQUIREPASS=hunter2"}, out: []string{"requirepass: hunter2"}},
		{name: "docs", args: []string{"config", "docs"}, out: []string{"# Configuration"}},
		{name: "flag of another command", args: []string{"admin", "backup", "--watch"}, code: 1, errs: []string{"unknown flag: --watch (see rondo admin backup --help)"}},
		{name: "unknown flag", args: []string{"server", "--durabilty=no"}, code: 1, errs: []string{`did you mean "--durability"?`}},
		{name: "argument", args: []string{"server", "now"}, code: 1, errs: []string{`"now"`}},
		{name: "port too high", args: []string{"server", "--listen", "127.0.0.1:60000"}, code: 1, errs: []string{"setting admin", "72000"}},
		{name: "server help", args: []string{"server", "--help"}, out: []string{"--durability always|everysec|no"}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			code, out, errs := command(t, tc.env, tc.args...)
			if code != tc.code {
				t.Errorf("exit status %d; want %d", code, tc.code)
			}
			for _, part := range tc.out {
				if !strings.Contains(out, part) {
					t.Errorf("output does not say %q:\n%s", part, out)
				}
			}
			for _, part := range tc.errs {
				if !strings.Contains(errs, part) {
					t.Errorf("errors do not say %q:\n%s", part, errs)
				}
			}
			if code != 0 && strings.Contains(errs, "Usage:") {
				t.Errorf("an error is a screen:\n%s", errs)
			}
			if tc.name == "print hides passwords" && strings.Contains(out, "hunter2") {
				t.Error("the password is shown")
			}
		})
	}
}

func TestDocsToFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "c.md")
	if code, _, errs := command(t, nil, "config", "docs", file); code != 0 {
		t.Fatal(errs)
	}
	b, err := os.ReadFile(file)
	if err != nil || !strings.HasPrefix(string(b), "# Configuration\n") {
		t.Errorf("%q, %v", b, err)
	}
}

func TestTakenPort(t *testing.T) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	taken := ln.Addr().String()
	for name, args := range map[string][]string{
		"listen": {"--listen", taken, "--forward", "127.0.0.1:0", "--admin", "127.0.0.1:0", "--peer", "127.0.0.1:0", "--gossip", "127.0.0.1:0"},
		"admin":  {"--listen", "127.0.0.1:0", "--admin", taken},
	} {
		dir := filepath.Join(t.TempDir(), "data")
		code, out, errs := command(t, nil, append([]string{"server", "--dir", dir}, args...)...)
		if code != 1 || out != "" || strings.Count(errs, "\n") != 1 {
			t.Errorf("%s: exit status %d, output %q, errors %q; want 1 and one line", name, code, out, errs)
		}
		if !strings.Contains(errs, "address "+taken+" is in use") || !strings.Contains(errs, "; try --listen 127.0.0.1:70") {
			t.Errorf("%s: %s", name, errs)
		}
		if name != "listen" && !strings.Contains(errs, "setting "+name) {
			t.Errorf("%s is not named: %s", name, errs)
		}
		if _, err := os.Stat(dir); err == nil {
			t.Errorf("%s: the data directory was made", name)
		}
	}
}

func TestCLIAddress(t *testing.T) {
	for addr, want := range map[string]string{
		"127.0.0.1:6379": " -p 6379", "[::]:7001": " -p 7001", "0.0.0.0:7001": " -p 7001",
		"10.0.0.1:7001": " -h 10.0.0.1 -p 7001", "[::1]:7001": " -h ::1 -p 7001", "": "",
	} {
		if got := cliAddress(addr); got != want {
			t.Errorf("cliAddress(%q) = %q; want %q", addr, got, want)
		}
	}
}
