package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

// Latest is the name by which Find returns the newest finished backup, if all candidates are of one Line.
const Latest = "latest"

// stored is a backup with its keys.
type stored struct {
	Backup
	entries []objectstore.Entry
	busy    bool // a member is at work, and may still write the record of a finished backup again
}

// lists reports whether the listing has shown a key.
func (s *stored) lists(key string) bool {
	return slices.ContainsFunc(s.entries, func(e objectstore.Entry) bool { return e.Key == key })
}

// List returns all backups, oldest first.
func (r *Repository) List(ctx context.Context) ([]Backup, error) {
	marked, err := r.marks(ctx)
	if err != nil {
		return nil, err
	}
	return r.listWith(ctx, marked)
}

// listWith is List for a caller that has the marks.
func (r *Repository) listWith(ctx context.Context, marked map[string]bool) ([]Backup, error) {
	all, err := r.scan(ctx, time.Now())
	if err == nil {
		err = r.noteDamage(ctx, all, marked)
	}
	if err != nil {
		return nil, err
	}
	return backupsOf(all), nil
}

func backupsOf(all []*stored) []Backup {
	backups := make([]Backup, len(all))
	for i, s := range all {
		backups[i] = s.Backup
	}
	return backups
}

// scan reads the records of all backups, oldest first. now decides which backups are running.
func (r *Repository) scan(ctx context.Context, now time.Time) ([]*stored, error) {
	entries, err := r.list(ctx, backupsDir)
	if err != nil {
		return nil, err
	}
	var all []*stored
	byRef := map[string]*stored{}
	for _, e := range entries {
		ref, name, _ := strings.Cut(strings.TrimPrefix(e.Key, backupsDir+"/"), "/")
		b, ok := parseRef(ref)
		if !ok || !goodFileName.MatchString(name) {
			continue // not of Rondo
		}
		if byRef[ref] == nil {
			b.Began = e.Modified.UTC() // for a backup without a readable record
			byRef[ref] = &stored{Backup: b}
			all = append(all, byRef[ref])
		}
		byRef[ref].entries = append(byRef[ref].entries, e)
	}
	if err := each(ctx, all, func(ctx context.Context, s *stored) error { return r.load(ctx, s, now) }); err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b *stored) int {
		return cmp.Or(a.sortTime().Compare(b.sortTime()), a.Began.Compare(b.Began), cmp.Compare(a.Ref(), b.Ref()))
	})
	nameLines(all)
	return all, nil
}

// load reads the record of a backup whose keys are listed.
func (r *Repository) load(ctx context.Context, s *stored, now time.Time) error {
	// The record is read even if it was not listed: a listing can miss both it and the markers that are deleted after it.
	b, err := r.readRecord(ctx, s.Backup, finishedName)
	if errors.Is(err, ErrDamaged) {
		s.Damage = err.Error()
	}
	if errors.Is(err, objectstore.ErrAbsent) || errors.Is(err, ErrDamaged) {
		b, err = r.readRecord(ctx, s.Backup, begunName)
	}
	if err != nil && !errors.Is(err, objectstore.ErrAbsent) && !errors.Is(err, ErrDamaged) {
		return err
	}
	b.Damage = s.Damage
	s.Backup = b
	for _, e := range s.entries {
		atWork := strings.HasSuffix(e.Key, runningSuffix) && !isRetired(e) || len(s.entries) == 1 && path.Base(e.Key) == begunName
		s.busy = s.busy || atWork && now.Sub(e.Modified) < lease
	}
	s.Running = s.busy && !s.Finished
	return nil
}

// marks returns the stored names of the files that verify has found damaged.
func (r *Repository) marks(ctx context.Context) (map[string]bool, error) {
	entries, err := r.list(ctx, damagedDir)
	marked := map[string]bool{}
	for _, e := range entries {
		if sum := strings.TrimPrefix(e.Key, damagedDir+"/"); goodSum.MatchString(sum) {
			marked[sum] = true
		}
	}
	return marked, err
}

// noteDamage sets Damage in the finished backups that have a marked file.
func (r *Repository) noteDamage(ctx context.Context, all []*stored, marked map[string]bool) error {
	if len(marked) == 0 {
		return nil
	}
	return each(ctx, all, func(ctx context.Context, s *stored) error {
		for i := 0; s.Finished && i < len(s.Members); i++ {
			x, err := r.index(ctx, s.Backup, s.Members[i].Node)
			if errors.Is(err, ErrDamaged) {
				s.Damage = err.Error()
				return nil
			} else if err != nil {
				return err
			}
			for _, name := range x.Files {
				if marked[name] {
					s.Damage = fileKey(name) + " " + isDamaged
				}
			}
		}
		return nil
	})
}

// Find returns a finished backup. The name may be Latest. It may end with @ and the backup's id, its cluster's name or its
// Backup.Line, and must if it is ambiguous.
func (r *Repository) Find(ctx context.Context, name string) (Backup, error) {
	return r.FindFor(ctx, name, nil)
}

// FindFor is Find for a running cluster with some nodes. An error that lists several clusters then marks that cluster.
func (r *Repository) FindFor(ctx context.Context, name string, running []object.NodeID) (Backup, error) {
	all, err := r.scan(ctx, time.Now())
	if err != nil {
		return Backup{}, err
	}
	s, err := r.find(all, name, running)
	switch {
	case err != nil:
		return Backup{}, err
	case s.Damage != "":
		return Backup{}, fmt.Errorf("the backup %s is %w: %s. Use another backup", s.Name, ErrDamaged, s.Damage)
	case !s.Finished:
		return Backup{}, fmt.Errorf("the backup %s in %s is unfinished: it is still running, or was interrupted", s.Name, r.location)
	}
	return s.Backup, nil
}

// matches reports whether a name for Find can mean the backup.
func (b Backup) matches(name string) bool {
	base, qualifier, _ := strings.Cut(name, "@")
	return (base == Latest || base == b.Name) && slices.Contains([]string{"", b.ID, b.Cluster, b.Line}, qualifier)
}

// find returns the backup of a name. It returns an unfinished backup only if no finished backup has the name.
func (r *Repository) find(all []*stored, name string, running []object.NodeID) (*stored, error) {
	base, _, _ := strings.Cut(name, "@")
	var finished []*stored
	var unfinished *stored
	for _, s := range all {
		switch {
		case !s.matches(name):
		case s.Finished:
			finished = append(finished, s)
		case base != Latest:
			unfinished = s
		}
	}
	switch {
	case len(finished) == 0 && unfinished != nil:
		return unfinished, nil
	case len(finished) == 0 && base == Latest:
		return nil, fmt.Errorf("%s has no finished backup that matches %q", r.location, name)
	case len(finished) == 0:
		return nil, fmt.Errorf("%s has no backup named %q: see rondo backup list", r.location, name)
	}
	newest := finished[len(finished)-1]
	if base != Latest && len(finished) > 1 {
		return nil, fmt.Errorf("%s has several backups named %s: write %s or %s", r.location, base, finished[0].Ref(), newest.Ref())
	}
	return newest, r.requireSole(historiesOf(backupsOf(finished)), running)
}
