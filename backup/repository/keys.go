package repository

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/internal/stdx"
)

// ErrKey is what errors.Is finds if no private key of an encrypted backup is at hand.
var ErrKey = errors.New("needs a private key")

// keyring has the keys in the settings of this process.
type keyring struct {
	public []string // sorted; empty: new backups are not encrypted
	file   string

	once    sync.Once // the file may be a pipe
	private *encryption.PrivateKeys
	err     error
}

// encrypter returns nil if new backups are not encrypted.
func (k *keyring) encrypter() (*encryption.PublicKeys, error) {
	switch {
	case len(k.public) > 0:
		return encryption.ParsePublicKeys(k.public)
	case k.file != "":
		return nil, errors.New("backup.key-file alone does not encrypt backups: set backup.public-keys too, or remove backup.key-file")
	}
	return nil, nil
}

// decrypter returns the keys that read a backup; nil if the backup is not encrypted.
func (k *keyring) decrypter(ctx context.Context, b Backup) (*encryption.PrivateKeys, error) {
	if !b.Encrypted() {
		return nil, nil
	}
	problem := "backup.key-file is not set"
	if k.file != "" {
		err := stdx.Detach(ctx, nil, func() error {
			k.once.Do(func() { k.private, k.err = encryption.ReadKeyFile(k.file) })
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("read backup.key-file: %w", err)
		}
		switch {
		case k.err != nil:
			problem = k.err.Error()
		case slices.ContainsFunc(k.private.Public, func(key string) bool { return slices.Contains(b.PublicKeys, key) }):
			return k.private, nil
		default:
			problem = k.file + " has only the private key of " + strings.Join(k.private.Public, " and ")
		}
	}
	return nil, fmt.Errorf("the backup %s is encrypted, and %w: %s. Set backup.key-file to a file with the private key of %s",
		b.Name, ErrKey, problem, strings.Join(b.PublicKeys, " or "))
}

// storedName returns the name in files/ of a file of m. An encrypted file's name depends on the public keys, so that a backup never
// relies on a file for other keys. The cluster's secret hides the checksum of the plain text.
func (b Backup) storedName(m *backup.Manifest, f backup.File) string {
	if !b.Encrypted() {
		return f.SHA256
	}
	mac := hmac.New(sha256.New, fmt.Appendf(nil, "%016x%016x", m.Secret.K0, m.Secret.K1))
	mac.Write([]byte(strings.Join(b.PublicKeys, ",") + " " + f.SHA256))
	return hex.EncodeToString(mac.Sum(nil))
}
