package repository

import (
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"syscall"
	"time"

	"github.com/rondokv/rondo/objectstore"
)

// Verified is the result of Verify.
type Verified struct {
	Backups []Backup // that were read, oldest first; Damage is set in the damaged backups
	Damages []Damage // sorted by key
	Files   int
	Bytes   int64
}

// Damage is a key that is missing or has changed.
type Damage struct {
	Key     string
	Problem string   // completes a sentence that begins with the key
	Backups []Backup // all backups that need the key, also those that were not read
}

// use is a file, and the backups that have it.
type use struct {
	file    storedFile
	backups []*stored
	damage  error // nil: none was found
}

// Verify reads every byte of the backup of a name, or of all finished backups if the name is empty. It marks damaged files, so that later
// backups upload them again. If only that fails, it returns both the result and an error. progress may be nil, and is never called
// concurrently.
func (r *Repository) Verify(ctx context.Context, name string, progress func(done, all int64)) (*Verified, error) {
	all, err := r.scan(ctx, time.Now())
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(s *stored) bool { return !s.Finished && s.Damage == "" })
	chosen := all
	if name != "" {
		b, err := r.Find(ctx, name)
		if err != nil {
			return nil, err
		}
		chosen = slices.DeleteFunc(slices.Clone(all), func(s *stored) bool { return s.Ref() != b.Ref() })
	}
	files, records, err := r.uses(ctx, all, chosen)
	if err != nil {
		return nil, err
	}
	v, m := &Verified{Files: len(files)}, &meter{tell: progress}
	for _, u := range files {
		m.all += u.file.plain.Bytes
	}
	v.Bytes = m.all
	if err := each(ctx, files, func(ctx context.Context, u *use) error { return r.check(ctx, u, m) }); err != nil {
		return nil, err
	}
	for _, u := range slices.Concat(records, files) {
		if err := r.report(ctx, v, u); err != nil {
			return nil, err
		}
	}
	for _, s := range chosen {
		v.Backups = append(v.Backups, s.Backup)
	}
	segments, err := r.verifySegments(ctx, v, m)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(v.Damages, func(a, b Damage) int { return cmp.Compare(a.Key, b.Key) })
	return v, r.updateMarks(ctx, append(files, segments...))
}

// uses returns the files of the chosen backups, and their damaged records and manifests. It needs no key of the other backups.
func (r *Repository) uses(ctx context.Context, all, chosen []*stored) (files, records []*use, err error) {
	byName := map[string]*use{}
	for _, s := range chosen {
		if !s.Finished {
			records = append(records, &use{backups: []*stored{s}, damage: &damageError{s.key(finishedName), isDamaged}})
			continue
		}
		for _, member := range s.Members {
			m, err := r.Manifest(ctx, s.Backup, member.Node)
			if errors.Is(err, ErrDamaged) {
				records = append(records, &use{backups: []*stored{s}, damage: err})
				continue
			} else if err != nil {
				return nil, nil, err
			}
			for _, f := range m.Files {
				file := s.file(m, f)
				byName[file.name] = &use{file: file}
			}
		}
	}
	for _, s := range all {
		if err := r.addUser(ctx, byName, s); err != nil {
			return nil, nil, err
		}
	}
	return slices.Collect(maps.Values(byName)), records, nil
}

// addUser adds a finished backup to the uses of its files.
func (r *Repository) addUser(ctx context.Context, byName map[string]*use, s *stored) error {
	for i := 0; s.Finished && i < len(s.Members); i++ {
		x, err := r.index(ctx, s.Backup, s.Members[i].Node)
		if errors.Is(err, ErrDamaged) {
			continue
		} else if err != nil {
			return err
		}
		for _, name := range x.Files {
			if u := byName[name]; u != nil && !slices.Contains(u.backups, s) {
				u.backups = append(u.backups, s)
			}
		}
	}
	return nil
}

// check reads a file, and notes its damage.
func (r *Repository) check(ctx context.Context, u *use, progress *meter) error {
	err := objectstore.Retry(ctx, func() error { return r.download(ctx, u.file, io.Discard, progress) })
	if errors.Is(err, ErrDamaged) { // perhaps on its way. A mark ends the protection of the last whole backup
		err = objectstore.Retry(ctx, func() error { return r.download(ctx, u.file, io.Discard, new(meter)) })
	}
	switch {
	case errors.Is(err, ErrDamaged):
		u.damage = err
	case errors.Is(err, syscall.EIO):
		u.damage = &damageError{fileKey(u.file.name), "cannot be read from the disk"}
	default:
		return err
	}
	return nil
}

// report adds the damage of u to the result, unless a prune has deleted its backups meanwhile.
func (r *Repository) report(ctx context.Context, v *Verified, u *use) error {
	var found *damageError
	if !errors.As(u.damage, &found) {
		return nil
	}
	d := Damage{Key: found.key, Problem: found.problem}
	for _, s := range u.backups {
		if _, err := r.read(ctx, s.key(finishedName)); errors.Is(err, objectstore.ErrAbsent) {
			continue
		} else if err != nil {
			return err
		}
		s.Damage = found.Error()
		d.Backups = append(d.Backups, s.Backup)
	}
	if len(d.Backups) > 0 {
		v.Damages = append(v.Damages, d)
	}
	return nil
}

// updateMarks marks the damaged files, and removes the marks of the whole files.
func (r *Repository) updateMarks(ctx context.Context, files []*use) error {
	marked, err := r.marks(ctx)
	if err != nil {
		return err
	}
	return each(ctx, files, func(ctx context.Context, u *use) error {
		switch key := damagedDir + "/" + u.file.name; {
		case u.damage != nil && !marked[u.file.name]:
			return r.write(ctx, key, []byte(u.damage.Error()+"\n"))
		case u.damage == nil && marked[u.file.name]:
			return r.remove(ctx, key)
		}
		return nil
	})
}
