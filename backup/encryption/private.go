package encryption

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"filippo.io/age"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/disk"
)

// CreateKeyFile writes a new private key durably, and returns its public key. It never replaces a file.
func CreateKeyFile(path string) (public string, err error) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return "", err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("%s exists, and backups may need its key: choose another file name", path)
	} else if err != nil {
		return "", err
	}
	_, err = fmt.Fprintf(f, "# public key: %s\n%s\n", key.Recipient(), key)
	if err := errors.Join(err, f.Sync(), f.Close(), disk.SyncDir(filepath.Dir(path))); err != nil {
		return "", errors.Join(err, os.Remove(path))
	}
	return key.Recipient().String(), nil
}

// PrivateKeys decrypt files. They are safe for concurrent use.
type PrivateKeys struct {
	Public     []string // the public key of each
	identities []age.Identity
}

// ReadKeyFile reads a file with a private key on each line. It skips empty lines and comments.
func ReadKeyFile(path string) (*PrivateKeys, error) {
	lines, err := conf.ReadLines(path) // a key may come back from a safe through any editor
	if cause, ok := errors.AsType[*fs.PathError](err); ok {
		return nil, cause
	} else if err != nil {
		return nil, err
	}
	k := new(PrivateKeys)
	for i, line := range lines {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		key, err := age.ParseX25519Identity(line)
		if err != nil {
			return nil, fmt.Errorf("line %d of %s is not a valid private key, which begins with AGE-SECRET-KEY-1", i+1, path)
		}
		k.Public, k.identities = append(k.Public, key.Recipient().String()), append(k.identities, key)
	}
	if len(k.identities) == 0 {
		return nil, fmt.Errorf("%s has no private key", path)
	}
	return k, nil
}

// ErrUnreadable reports that a file has changed, or was encrypted for other keys.
var ErrUnreadable = errors.New("the file cannot be decrypted")

// Decrypt returns the decrypted content of r. The result fails with the error of r, or else with ErrUnreadable.
func (k *PrivateKeys) Decrypt(r io.Reader) io.Reader {
	d := &decrypter{source: watched{Reader: r}}
	d.plain, d.err = age.Decrypt(&d.source, k.identities...)
	return d
}

// decrypter tells damage from a failed download, which the errors of age do not.
type decrypter struct {
	source watched
	plain  io.Reader // nil: the header was unreadable
	err    error
}

func (d *decrypter) Read(p []byte) (n int, _ error) {
	if d.err == nil {
		n, d.err = d.plain.Read(p)
	}
	switch {
	case d.source.failure != nil:
		return n, d.source.failure
	case d.err == nil, d.plain != nil && errors.Is(d.err, io.EOF):
		return n, d.err
	}
	return n, ErrUnreadable
}

// watched remembers the failure of a reader.
type watched struct {
	io.Reader
	failure error
}

func (w *watched) Read(p []byte) (int, error) {
	n, err := w.Reader.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		w.failure = err
	}
	return n, err
}
