package conf

import (
	"path/filepath"
	"strings"
)

// A path in a configuration file may begin with one of these placeholders. With them, a directory that holds the file and the
// node's certificates works wherever it is copied to. Other relative paths start at the working directory.
const (
	// ConfigDir stands for the directory of the configuration file.
	ConfigDir = "${config-dir}"
	// DataDir stands for /var/lib/NAME if the file is in /etc/NAME, and otherwise for the directory "data" beside the file.
	DataDir = "${data-dir}"
)

// expandPath replaces the placeholder at the beginning of a path that was read from file.
func expandPath(path, file string) (string, error) {
	first, rest, _ := strings.Cut(path, "/")
	if first != ConfigDir && first != DataDir {
		return path, nil
	}
	dir, err := filepath.Abs(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	if first == ConfigDir {
		return filepath.Join(dir, rest), nil
	}
	if name, ok := strings.CutPrefix(dir+"/", "/etc/"); ok {
		if name == "" { // the file is in /etc itself
			name = "rondo"
		}
		return filepath.Join("/var/lib", name, rest), nil
	}
	return filepath.Join(dir, "data", rest), nil
}
