//go:build blackbox

package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/java"
)

// driverProcess is a running script of testdata/driver, or a driver of testdata/java. It prints {"version": "1.2.3"} when it has connected.
// Then it answers each line {"id": 7, "commands": [["LLEN", "k"]]} with {"id": 7, "replies": [0]} or {"id": 7, "error": "text"}.
type driverProcess struct {
	input   io.Writer
	lastID  atomic.Int64
	waiting sync.Map      // a chan driverAnswer for each id
	ended   chan struct{} // closed when no answer can follow
	cause   error         // of the end
}

type driverAnswer struct {
	Version string
	ID      int64
	Replies []int64
	Error   string
}

// nodeDriver drives the library with this name in npm. env has variables for driver.js.
func nodeDriver(t *testing.T, m modules, name string, env ...string) connector {
	node := harness.Tool(t, "node")
	harness.Tool(t, "npm")
	dir, err := m()
	harness.Must(t, err)
	return scriptDriver("env", append(env, "NODE_PATH="+filepath.Join(dir, "node_modules"), node, "driver.js", name)...)
}

// phpDriver drives phpredis. env has variables for driver.php.
func phpDriver(t *testing.T, env ...string) connector {
	if err := exec.Command("php", "--ri", "redis").Run(); err != nil {
		harness.Missing(t, "phpredis (Debian: php-cli and php-redis)")
	}
	return scriptDriver("env", append(env, "php", "driver.php")...)
}

// javaDriver drives a library with a class of testdata/java. args come before the port and the seeds.
func javaDriver(t *testing.T, l java.Library, class string, args ...string) connector {
	argv := compileJava(t, l, class, "Driver", "Output").Command("clients."+class, args...)
	return scriptDriver(argv[0], argv[1:]...)
}

// compileJava compiles classes of testdata/java.
func compileJava(t *testing.T, l java.Library, classes ...string) java.Program {
	t.Helper()
	var sources []string
	for _, class := range classes {
		sources = append(sources, filepath.Join("testdata/java", class+".java"))
	}
	return java.Compile(t, l, sources...)
}

func scriptDriver(program string, args ...string) connector {
	return func(t *testing.T, port Port, seeds []string) driver {
		cmd := exec.CommandContext(t.Context(), program, slices.Concat(args, []string{string(port)}, seeds)...)
		cmd.Dir = "testdata/driver"
		input, answers := startProgram(t, cmd)
		var hello driverAnswer
		if err := answers.Decode(&hello); err != nil {
			t.Fatalf("%v: %v", cmd, err)
		}
		p := &driverProcess{input: input, ended: make(chan struct{})}
		go p.deliver(answers)
		t.Cleanup(func() { <-p.ended })
		return driver{hello.Version, p.run}
	}
}

// startProgram starts a program that prints JSON. The command must have the test's context, which kills it.
func startProgram(t *testing.T, cmd *exec.Cmd) (io.Writer, *json.Decoder) {
	cmd.Stderr = t.Output()
	input, err := cmd.StdinPipe()
	harness.Must(t, err)
	output, err := cmd.StdoutPipe()
	harness.Must(t, err)
	harness.Must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	return input, json.NewDecoder(output)
}

func (p *driverProcess) deliver(answers *json.Decoder) {
	defer close(p.ended)
	for {
		var a driverAnswer
		p.cause = answers.Decode(&a)
		if p.cause != nil {
			return
		}
		if waiter, ok := p.waiting.LoadAndDelete(a.ID); ok {
			waiter.(chan driverAnswer) <- a
		}
	}
}

func (p *driverProcess) run(ctx context.Context, commands [][]string) ([]int64, error) {
	id, answer := p.lastID.Add(1), make(chan driverAnswer, 1)
	p.waiting.Store(id, answer)
	if err := json.NewEncoder(p.input).Encode(map[string]any{"id": id, "commands": commands}); err != nil {
		return nil, err
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-p.ended:
		return nil, fmt.Errorf("read from the script: %w", p.cause)
	case a := <-answer:
		if a.Error != "" {
			return nil, errors.New(a.Error)
		}
		return a.Replies, nil
	}
}
