package repository

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/objectstore"
)

// Options say how to reach S3. A directory needs none.
type Options = objectstore.Options

// OptionsOf returns the options in a node's settings and in env, as os.Environ gives it.
func OptionsOf(c conf.Config, env []string) Options { return objectstore.OptionsOf(c, env) }

// Choose returns the location of a request in its normal form: the requested location, or else the setting backup.to. It is empty if
// there is neither. foreign reports that it differs from the setting, so that the operator of the node has not approved it.
func Choose(requested, configured string) (location string, foreign bool, err error) {
	if requested == "" {
		return configured, false, nil
	}
	location, ok := conf.BackupLocation(requested)
	if !ok { // not quoted: a URL may contain a password
		return "", false, fmt.Errorf("the location of a repository is %s", conf.ExpectLocation)
	}
	return location, location != configured, nil
}

// IsS3 reports whether a location is in a bucket.
func IsS3(location string) bool { return strings.HasPrefix(location, "s3://") }

// Exists reports whether a directory is a repository.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, versionKey))
	return err == nil
}
