package repository

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/backup/encryption"
	"github.com/rondokv/rondo/internal/objectstore"
)

// Options say how to reach a repository, and which keys to use.
type Options struct {
	S3         objectstore.Options
	PublicKeys []string // encrypt new backups; empty: no encryption
	KeyFile    string   // has the private keys; it is read only to decrypt a backup
}

// OptionsOf returns the options in a node's settings and in env, as os.Environ gives it.
func OptionsOf(c conf.Config, env []string) Options {
	keys := strings.FieldsFunc(c.BackupPublicKeys, func(r rune) bool { return r == ',' })
	return Options{S3: objectstore.OptionsOf(c, env), PublicKeys: keys, KeyFile: c.BackupKeyFile}
}

// CheckKeys finds a mistyped public key before the first backup does.
func (o Options) CheckKeys() error {
	if len(o.PublicKeys) == 0 {
		return nil
	}
	if _, err := encryption.ParsePublicKeys(o.PublicKeys); err != nil {
		return fmt.Errorf("setting backup.public-keys: %w", err)
	}
	return nil
}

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
