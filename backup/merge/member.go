package merge

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/upgrade"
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

// states are the saved states that belong to the whole cluster.
type states struct {
	catalog, librarySet, layout []byte
	members                     int
	informed                    bool // some member had a usable catalog
}

// add merges a member's states, and saves the result.
func (s *states) add(from *engine.CopyReader, to *engine.Store) (err error) {
	load := func(name string) []byte {
		value, loadErr := from.LoadState(name)
		err = errors.Join(err, loadErr)
		return value
	}
	records, missing := load(backup.CatalogState), load(backup.CatalogMissingState)
	set, layout := load(upgrade.LibrarySetState), load(backup.LayoutState)
	if err == nil {
		s.catalog, err = catalog.MergeStored(s.catalog, records)
	}
	if err != nil {
		return fmt.Errorf("read the users, settings and functions: %w", err)
	}
	// An absent layout equals a layout of zeros.
	if s.members > 0 && !bytes.Equal(bytes.TrimLeft(layout, "\x00"), bytes.TrimLeft(s.layout, "\x00")) {
		return errors.New("the members differ in the setting databases.one-slot. Use another backup")
	}
	if bytes.Compare(set, s.librarySet) > 0 {
		s.librarySet = set
	}
	s.layout, s.members, s.informed = layout, s.members+1, s.informed || missing == nil
	return errors.Join(to.SaveState(backup.CatalogState, s.catalog), to.SaveState(upgrade.LibrarySetState, s.librarySet),
		to.SaveState(backup.LayoutState, s.layout))
}
