package merge

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/internal/backup"
	"github.com/rondokv/rondo/internal/backup/repository"
)

// Member is one node's part of a backup.
type Member struct {
	Manifest *backup.Manifest
	// Fetch copies a file of the manifest to path, and verifies its checksum.
	Fetch func(ctx context.Context, f backup.File, path string) error
}

// Remote returns the members of a backup in a repository.
func Remote(ctx context.Context, repo *repository.Repository, b repository.Backup) (members []Member, err error) {
	for _, listed := range b.Members {
		m, err := repo.Manifest(ctx, b, listed.Node)
		if err != nil {
			return nil, err
		}
		members = append(members, Member{m, func(ctx context.Context, f backup.File, path string) error {
			err := repo.FetchFile(ctx, b, m, f, path)
			if errors.Is(err, repository.ErrDamaged) {
				return fmt.Errorf("%w. Use another backup; rondo backup verify shows which are whole", err)
			}
			return err
		}})
	}
	return members, nil
}

// Local returns the member whose local backup is in dir.
func Local(dir string) (Member, error) {
	m, err := backup.Read(dir)
	return Member{m, func(_ context.Context, f backup.File, path string) error {
		name := filepath.Join(backup.Rows(dir), f.Name)
		from, err := os.Open(name)
		if err != nil {
			return fmt.Errorf("the backup %s is not whole: %w", dir, err)
		}
		defer func() { _ = from.Close() }() // it was only read
		to, err := os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		sum := sha256.New()
		_, err = io.Copy(io.MultiWriter(to, sum), from)
		if err == nil && hex.EncodeToString(sum.Sum(nil)) != f.SHA256 {
			err = fmt.Errorf("%s is damaged. Use another copy of the backup", name)
		}
		return errors.Join(err, to.Close())
	}}, err
}
