//go:build unix

package export

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestAccessToAReplacedFile(t *testing.T) {
	self, other := os.Getuid(), os.Getuid()
	if self == 0 {
		other = 1
	}
	for name, c := range map[string]struct {
		dir, flag, want fs.FileMode
		owner           int
		warns           bool
	}{
		"is kept":                        {dir: 0o750, want: 0o660, owner: other},
		"follows --mode":                 {dir: 0o750, flag: 0o644, want: 0o644, owner: other},
		"is not kept in a public folder": {dir: 0o777, want: 0o600, owner: self, warns: true},
	} {
		dir, warned := t.TempDir(), false
		f := File{Path: filepath.Join(dir, "dump.rdb"), Replace: true, Mode: c.flag, Warn: func(string) { warned = true }}
		err := errors.Join(os.Chmod(dir, c.dir), os.WriteFile(f.Path, []byte("old"), 0o600), os.Chmod(f.Path, 0o660), os.Chown(f.Path, other, -1),
			f.Write(func(io.Writer) error { return nil }))
		if err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(f.Path)
		if err != nil || info.Size() != 0 || info.Mode() != c.want || int(info.Sys().(*syscall.Stat_t).Uid) != c.owner || warned != c.warns {
			t.Errorf("%s: %+v, warned %v, %v", name, info, warned, err)
		}
	}
}
