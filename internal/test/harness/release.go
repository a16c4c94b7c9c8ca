package harness

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// LastCommit is release 0.6, the oldest release that can share a cluster with this build.
const LastCommit = "8cd55516"

// LastRelease returns the path of the build of LastCommit, which is kept in bin/releases for the next run.
func LastRelease(t testing.TB) string {
	t.Helper()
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
	const root = "../../.." // tests run in internal/test/<name>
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
