package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"github.com/rondokv/rondo/test/testenv"
)

const binaryVariable = "RONDO_BIN"

// Main is the body of a TestMain: it builds rondo unless RONDO_BIN names one,
// runs the tests and returns their exit code.
func Main(m *testing.M) int {
	if os.Getenv(binaryVariable) != "" {
		return m.Run()
	}
	dir, err := os.MkdirTemp("", "rondo-bin-")
	if err != nil {
		return complain(err)
	}
	defer func() { _ = os.RemoveAll(dir) }() // a left-over is no failure of the tests
	binary, err := Build(dir)
	if err != nil {
		return complain(err)
	}
	if err := os.Setenv(binaryVariable, binary); err != nil {
		return complain(err)
	}
	return m.Run()
}

// Build compiles cmd/rondo into dir, with flags such as -race or -tags, and
// returns the path of the binary.
func Build(dir string, flags ...string) (string, error) {
	binary := filepath.Join(dir, "rondo")
	args := append([]string{"build", "-o", binary}, flags...)
	out, err := exec.Command("go", append(args, "github.com/rondokv/rondo/cmd/rondo")...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("go build cmd/rondo: %w\n%s", err, out)
	}
	return binary, nil
}

// BuildBench compiles cmd/rondo-bench into dir, beside a link to the rondo under test, and returns the path of the binary.
func BuildBench(dir string) (string, error) {
	binary := filepath.Join(dir, "rondo-bench")
	out, err := exec.Command("go", "build", "-o", binary, "github.com/rondokv/rondo/cmd/rondo-bench").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("go build cmd/rondo-bench: %w\n%s", err, out)
	}
	rondo, err := filepath.Abs(os.Getenv(binaryVariable))
	if err != nil {
		return "", err
	}
	return binary, os.Symlink(rondo, filepath.Join(dir, "rondo"))
}

func complain(err error) int {
	fmt.Fprintln(os.Stderr, "FAIL:", err)
	return 1
}

// LastCommit is release 0.9, the last release before this build.
const LastCommit = "67accb8a"

//lint:global parallel tests would build the last release into the same file
var buildingRelease sync.Mutex

// LastRelease returns the path of the build of LastCommit, which is kept in bin/releases for the next run.
func LastRelease(t testing.TB) string {
	t.Helper()
	buildingRelease.Lock()
	defer buildingRelease.Unlock()
	path, err := BuildLastRelease(t.TempDir())
	Must(t, err)
	return path
}

// BuildLastRelease is LastRelease for a TestMain. It may unpack the source into dir.
func BuildLastRelease(dir string) (string, error) {
	const variable = "UPGRADE_FROM"
	if path := os.Getenv(variable); path != "" {
		return path, nil
	}
	const root = "../.." // tests run in test/<name>
	kept, err := filepath.Abs(filepath.Join(root, "bin", "releases", "rondo-"+LastCommit))
	if err != nil {
		return "", err
	}
	_, err = os.Stat(kept)
	if err == nil {
		return kept, nil
	}
	source := filepath.Join(dir, "source.tar")
	partial := fmt.Sprint(kept, ".", os.Getpid()) // the next run must not find an interrupted build
	for _, argv := range [][]string{
		{"git", "-C", root, "archive", "--output", source, LastCommit},
		{"tar", "-C", dir, "-xf", source},
		{"go", "-C", dir, "build", "-trimpath", "-o", partial, "./cmd/rondo"}, // with -trimpath, the build cache ignores the directory
	} {
		out, err := exec.Command(argv[0], argv[1:]...).CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("cannot build %s (%s can name a binary): %v: %w\n%s", LastCommit, variable, argv, err, out)
		}
	}
	return kept, os.Rename(partial, kept)
}

// Tool returns the path of a program that a test needs: see [testenv.Tool].
func Tool(t testing.TB, name string) string {
	t.Helper()
	return testenv.Tool(t, name)
}

// Missing ends a test that needs something that is not installed: see [testenv.Missing].
func Missing(t testing.TB, what string) {
	t.Helper()
	testenv.Missing(t, what)
}
