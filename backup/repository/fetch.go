package repository

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/objectstore"
)

// Target is where Fetch puts a backup.
type Target struct {
	// Dir becomes a directory for backup.Read. It may exist, but must hold no backup. After an error it holds none.
	Dir      string
	Overflow *backup.Overflow      // may be nil
	Progress func(done, all int64) // may be nil; it is never called concurrently
}

// Fetch downloads a member's part of a backup, and verifies every checksum.
func (r *Repository) Fetch(ctx context.Context, name string, node object.NodeID, target Target) error {
	b, err := r.Find(ctx, name)
	if err != nil {
		return err
	}
	m, err := r.Manifest(ctx, b, node)
	if err == nil {
		err = r.fetchFiles(ctx, b, m, target)
	}
	return r.explainDamage(b, err)
}

// FetchFile downloads one file of a member's manifest to path, and verifies its checksum. After an error the caller deletes path.
func (r *Repository) FetchFile(ctx context.Context, b Backup, m *backup.Manifest, f backup.File, path string) error {
	return r.explainDamage(b, r.save(ctx, b.file(m, f), path, new(meter)))
}

func (r *Repository) explainDamage(b Backup, err error) error {
	if errors.Is(err, ErrDamaged) {
		return fmt.Errorf("the backup %s in %s cannot be restored: %w. Use another backup; rondo backup verify shows which are whole", b.Name, r.location, err)
	}
	return err
}

func (r *Repository) fetchFiles(ctx context.Context, b Backup, m *backup.Manifest, target Target) error {
	dir, progress := target.Dir, &meter{all: m.Bytes(), tell: target.Progress}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	rows := backup.Rows(dir)
	if err := os.Mkdir(rows, 0o700); err != nil {
		return err
	}
	err := each(ctx, m.Files, func(ctx context.Context, f backup.File) error {
		name := filepath.Join(rows, f.Name)
		if err := r.save(ctx, b.file(m, f), name, progress); err != nil {
			return err
		}
		return target.Overflow.Arrived(ctx, m, name)
	})
	if err == nil {
		err = disk.SyncDir(rows)
	}
	if err == nil {
		err = m.Write(dir)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(rows))
	}
	return nil
}

// storedFile is a file in the repository.
type storedFile struct {
	plain  backup.File
	name   string  // in files/
	backup *Backup // that has the file
}

func (b Backup) file(m *backup.Manifest, f backup.File) storedFile {
	return storedFile{plain: f, name: b.storedName(m, f), backup: &b}
}

// save downloads a file to path, durably.
func (r *Repository) save(ctx context.Context, f storedFile, path string, progress *meter) error {
	return objectstore.Retry(ctx, func() error {
		to, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		return errors.Join(r.download(ctx, f, to, progress), to.Sync(), to.Close())
	})
}

// download copies a file to w, and checks it. It does not retry.
func (r *Repository) download(ctx context.Context, f storedFile, w io.Writer, progress *meter) error {
	keys, err := r.keys.decrypter(ctx, *f.backup)
	if err != nil {
		return err
	}
	key := fileKey(f.name)
	body, err := get(ctx, r.store, key)
	if errors.Is(err, objectstore.ErrAbsent) {
		return &damageError{key, isMissing}
	} else if err != nil {
		return r.failed("read", key, err)
	}
	defer func() { _ = body.Close() }() // it was only read
	var plain io.Reader = body
	if keys != nil {
		plain = keys.Decrypt(body)
	}
	in := newChecked(plain, f.plain, func(n int64) error { progress.add(n); return ctx.Err() })
	if _, err = io.Copy(w, in); errors.Is(err, errChecksum) || errors.Is(err, encryption.ErrUnreadable) {
		return &damageError{key, isDamaged}
	} else if err != nil {
		progress.add(-in.read)
	}
	return r.failed("download", key, err)
}

var errChecksum = errors.New("the bytes do not match their checksum")

// checked reads a file. In place of its end it returns errChecksum if the file is not the expected one.
type checked struct {
	r     io.Reader
	want  backup.File
	hash  hash.Hash
	read  int64
	after func(n int64) error // called after each read; it may wait

	failure error // of r
}

func newChecked(r io.Reader, want backup.File, after func(n int64) error) *checked {
	return &checked{r: io.LimitReader(r, want.Bytes+1), want: want, hash: sha256.New(), after: after}
}

func (c *checked) Read(p []byte) (int, error) {
	n, err := c.r.Read(p[:min(len(p), 64<<10)]) // small steps keep the rate even
	if !errors.Is(err, io.EOF) {
		c.failure = err
	}
	c.hash.Write(p[:n])
	c.read += int64(n)
	if err := c.after(int64(n)); err != nil {
		return 0, err
	}
	if errors.Is(err, io.EOF) && (c.read != c.want.Bytes || hex.EncodeToString(c.hash.Sum(nil)) != c.want.SHA256) {
		return 0, errChecksum
	}
	return n, err
}

// meter adds up the progress of concurrent transfers.
type meter struct {
	tell func(done, all int64) // may be nil; it must not block

	mu        sync.Mutex
	done, all int64
}

func (m *meter) add(n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.done += n; m.tell != nil {
		m.tell(m.done, m.all)
	}
}
