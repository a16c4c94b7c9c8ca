//go:build blackbox

package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) {
	prepare := fillNpmCache
	if harness.Apart() {
		prepare = addAddresses
	}
	if err := prepare(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(harness.MainApart(m, nil))
}

// fillNpmCache runs before the tests move to their own network, which has no registry.
func fillNpmCache() error {
	dir, err := os.MkdirTemp("", "rondo-console-")
	if err != nil {
		return err
	}
	if err = installDriver(dir); errors.Is(err, exec.ErrNotFound) {
		err = nil // startBrowser reports a missing tool
	}
	return errors.Join(err, os.RemoveAll(dir))
}

func installDriver(dir string) error {
	if err := os.CopyFS(dir, os.DirFS("testdata")); err != nil {
		return err
	}
	install := exec.Command("npm", "ci", "--prefer-offline", "--no-audit", "--no-fund", "--ignore-scripts")
	install.Dir = dir
	if out, err := install.CombinedOutput(); err != nil {
		return fmt.Errorf("npm ci: %w\n%s", err, out)
	}
	return nil
}

// In the tests' own network, a connection to publicIP comes from visitorIP. So the node and the browser take each other for other machines.
const publicIP, visitorIP = "192.0.2.1", "192.0.2.7"

func addAddresses() error {
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(fmt.Sprintf(`link set lo up
addr add %[1]s/32 dev lo
addr add %[2]s/32 dev lo
route replace local %[1]s dev lo src %[2]s table local
`, publicIP, visitorIP))
	if out, err := ip.CombinedOutput(); err != nil {
		return fmt.Errorf("ip: %w\n%s", err, out)
	}
	return nil
}

// browser is Chromium or Firefox with one page. Its steps are those of testdata/driver.js.
type browser struct {
	t   *testing.T
	in  *json.Encoder
	out *json.Decoder
}

func startBrowser(t *testing.T) browser {
	kind, program := "chromium", cmp.Or(os.Getenv("CHROMIUM"), "chromium")
	if firefox := os.Getenv("FIREFOX"); firefox != "" {
		kind, program = "firefox", firefox
	}
	program = harness.Tool(t, program)
	dir := t.TempDir()
	harness.Tool(t, "npm")
	harness.Must(t, installDriver(dir))
	driver := exec.Command(harness.Tool(t, "node"), "driver.js", kind, program, os.Getenv("SCREENSHOTS"))
	driver.Dir, driver.Stderr = dir, os.Stderr
	in, err := driver.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := driver.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := driver.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = in.Close() // ends the driver, and Wait reports a failure
		if err := driver.Wait(); err != nil {
			t.Errorf("driver.js: %v", err)
		}
	})
	return browser{t: t, in: json.NewEncoder(in), out: json.NewDecoder(out)}
}

// run runs a subtest with the same browser.
func (b browser) run(name string, test func(*testing.T, browser)) {
	b.t.Run(name, func(t *testing.T) {
		b := browser{t: t, in: b.in, out: b.out}
		t.Cleanup(func() { b.do("open", "about:blank"); b.do("problems") })
		test(t, b)
	})
}

// do runs a step, and returns its value as JSON.
func (b browser) do(step ...any) string {
	b.t.Helper()
	if err := b.in.Encode(step); err != nil {
		b.t.Fatal(err)
	}
	var answer struct {
		Value json.RawMessage
		Error string
	}
	if err := b.out.Decode(&answer); err != nil {
		b.t.Fatalf("%q: %v", step, err)
	}
	if answer.Error != "" {
		b.t.Fatalf("%q: %s", step, answer.Error)
	}
	return string(answer.Value)
}

func (b browser) want(value string, step ...any) {
	b.t.Helper()
	if got := b.do(step...); got != value {
		b.t.Errorf("%q = %s; want %s", step, got, value)
	}
}

func (b browser) see(selector, text string) {
	b.t.Helper()
	b.do("see", selector, text)
}

// until waits until an expression is true in the page.
func (b browser) until(expression string) {
	b.t.Helper()
	b.do("until", expression)
}

// clean expects no error in the browser's console and no request to another origin since the last call, except errors with these texts.
func (b browser) clean(expected ...string) {
	b.t.Helper()
	var problems []string
	if err := json.Unmarshal([]byte(b.do("problems")), &problems); err != nil {
		b.t.Fatal(err)
	}
	for _, problem := range problems {
		if !slices.ContainsFunc(expected, func(text string) bool { return strings.Contains(problem, text) }) {
			b.t.Errorf("the browser reports: %s", problem)
		}
	}
}

func (b browser) logIn(user, password string) {
	b.t.Helper()
	b.do("fill", "#user", user)
	b.do("fill", "#password", password)
	b.do("press", "#password", "Enter")
}

func (b browser) find(key string) {
	b.t.Helper()
	b.do("fill", "#key", key)
	b.do("press", "#key", "Enter")
}
