//go:build unix

package conf

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A password that is written to a file must not become readable by all users.
func TestRewriteProtectsSecrets(t *testing.T) {
	for name, want := range map[string]fs.FileMode{"maxclients": 0o644, "requirepass": 0o640} {
		c := Default()
		c.File, c.RequirePass = fileWith(t, "dir: /d\n"), "secret"
		if err := errors.Join(os.Chmod(c.File, 0o644), Rewrite(c, []string{name}, nil)); err != nil {
			t.Fatal(err)
		}
		if st, err := os.Stat(c.File); err != nil || st.Mode().Perm() != want {
			t.Errorf("%s: mode %v, %v, want %v", name, st.Mode(), err, want)
		}
	}
}

func TestRewriteFollowsSymlink(t *testing.T) {
	file := fileWith(t, "dir: /d\n")
	c := Default()
	c.File, c.MaxClients = filepath.Join(t.TempDir(), "link.yml"), 77
	if err := errors.Join(os.Symlink(file, c.File), Rewrite(c, []string{"maxclients"}, nil)); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(file); err != nil || !strings.Contains(string(b), "77") {
		t.Errorf("the link's target has %q, %v", b, err)
	}
}

func TestRewriteNamesTheDirectoryItNeeds(t *testing.T) {
	if os.Geteuid() == 0 {
		t.Skip("root may write to any directory")
	}
	c := Default()
	c.File = fileWith(t, "dir: /d\n")
	dir := filepath.Dir(c.File)
	if err := os.Chmod(dir, 0o500); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.Chmod(dir, 0o700) }() // for its removal
	if err := Rewrite(c, []string{"maxclients"}, nil); !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "write access to the directory") {
		t.Error(err)
	}
}
