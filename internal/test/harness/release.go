package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// LastCommit is release 0.5, the oldest release that can share a cluster with this build.
const LastCommit = "f3f76b0d"

// LastRelease returns the path of the build of LastCommit, which is kept in bin/releases for the next run.
func LastRelease(t testing.TB) string {
	t.Helper()
	const variable = "UPGRADE_FROM"
	if path := os.Getenv(variable); path != "" {
		return path
	}
	const root = "../../.." // tests run in internal/test/<name>
	kept, err := filepath.Abs(filepath.Join(root, "bin", "releases", "rondo-"+LastCommit))
	Must(t, err)
	_, err = os.Stat(kept)
	if err == nil {
		return kept
	}
	dir := t.TempDir()
	run := func(in string, argv ...string) {
		cmd := exec.Command(argv[0], argv[1:]...)
		cmd.Dir = in
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("cannot build %s (%s can name a binary): %v: %v\n%s", LastCommit, variable, argv, err, out)
		}
	}
	run(root, "git", "archive", "--output", filepath.Join(dir, "source.tar"), LastCommit)
	run(dir, "tar", "-xf", "source.tar")
	partial := fmt.Sprint(kept, ".", os.Getpid())                      // the next run must not find an interrupted build
	run(dir, "go", "build", "-trimpath", "-o", partial, "./cmd/rondo") // with -trimpath, the build cache ignores the directory
	Must(t, os.Rename(partial, kept))
	return kept
}
