package repository

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

// Begin writes the first record of a backup, and returns the backup with its ID. Each member must then Join it.
func (r *Repository) Begin(ctx context.Context, b Backup) (Backup, error) {
	if err := backup.CheckName(b.Name); err != nil {
		return b, err
	}
	if b.Name == Latest {
		return b, fmt.Errorf("the name %s stands for the newest backup: choose another name", Latest)
	}
	entries, err := r.list(ctx, backupsDir)
	if err != nil {
		return b, err
	}
	for _, other := range r.recentRecords(ctx, entries, b.Name) {
		if other.Name == b.Name && other.Ring == b.Ring {
			return b, fmt.Errorf("there is a backup named %s already in %s: prune it, or choose another name", b.Name, r.location)
		}
		if other.sortTime().After(b.Began) && !other.sortTime().Before(b.SortsAs) {
			b.SortsAs = other.sortTime().Add(time.Nanosecond)
		}
	}
	b.ID, b.PublicKeys = newID(), r.keys.public
	return b, r.writeRecord(ctx, b, begunName)
}

// recentBackups limits the records that Begin reads for the order of the backups.
const recentBackups = 64

// recentRecords returns the records of the finished backups that were written last, or that have a name.
// It skips unreadable records, which must not prevent a new backup.
func (r *Repository) recentRecords(ctx context.Context, entries []objectstore.Entry, name string) (records []*Backup) {
	slices.SortFunc(entries, func(a, b objectstore.Entry) int { return b.Modified.Compare(a.Modified) })
	for _, e := range entries {
		b, ok := parseRef(filepath.Base(filepath.Dir(e.Key)))
		if ok && e.Key == b.key(finishedName) && (len(records) < recentBackups || b.Name == name) {
			records = append(records, &b)
		}
	}
	_ = each(ctx, records, func(ctx context.Context, b *Backup) error {
		*b, _ = r.readRecord(ctx, *b, finishedName)
		return nil
	})
	return slices.DeleteFunc(records, func(b *Backup) bool { return !b.Finished })
}

// Abort deletes a backup for which no member has begun to upload, also after ctx has ended. If that fails, the next prune deletes it.
func (r *Repository) Abort(ctx context.Context, b Backup) {
	ctx, cancel := afterwards(ctx)
	defer cancel()
	_ = r.remove(ctx, b.key(begunName))
	_ = each(ctx, b.Members, func(ctx context.Context, m Member) error { return r.remove(ctx, b.nodeKey(m.Node, runningSuffix)) })
}

// ErrNotBegun is what errors.Is finds if a member does not see the record of a backup.
var ErrNotBegun = errors.New("the record of the backup is missing")

// Upload is a member's part of a backup that is running.
type Upload struct {
	Backup Backup
	// Source reads the files of the local backup.
	Source *backup.Source
	// Rate returns the present limit in bytes a second; 0: no limit.
	Rate func() int64
	// Progress gets the bytes of the member's files that are in the repository, and the part of them that this backup has uploaded.
	// It must not block.
	Progress func(stored, uploaded int64)
	// Checkpoint is set while the local backup is taken. Without it, no archive continues the backup.
	Checkpoint Checkpoint
	// Unreadable is set by Run. It says why a stored file could not be reused, although it has the right size. nil: there was no such file.
	Unreadable error

	repo     *Repository
	node     object.NodeID
	keys     *encryption.PublicKeys // nil: the backup is not encrypted
	running  *series
	readable map[string]bool // the stored names of the files that this backup has probed or uploaded
	uploaded int64
	limiter  backup.Limiter
}

// Join checks that a member sees the backup that Begin has returned, and can write to it.
func (r *Repository) Join(ctx context.Context, ref string, node object.NodeID) (*Upload, error) {
	b, ok := parseRef(ref)
	if !ok {
		return nil, fmt.Errorf("%q is not the name and id of a backup", ref)
	}
	b, err := r.readRecord(ctx, b, begunName)
	if errors.Is(err, objectstore.ErrAbsent) {
		return nil, fmt.Errorf("%w in %s", ErrNotBegun, r.location)
	} else if err != nil {
		return nil, err
	}
	if _, ok := b.member(node); !ok {
		return nil, errors.New("the node was unreachable a moment ago: run the command again")
	}
	// A node encrypts only for the keys in its own settings, since the repository is not trusted.
	if !slices.Equal(b.PublicKeys, r.keys.public) {
		return nil, fmt.Errorf("backup.public-keys is %q on this node, and %q on the node that got the command: give all nodes the same keys",
			strings.Join(r.keys.public, ","), strings.Join(b.PublicKeys, ","))
	}
	keys, err := r.keys.encrypter()
	if err != nil {
		return nil, err
	}
	u := &Upload{Backup: b, Source: new(backup.Source), repo: r, node: node, keys: keys, Rate: func() int64 { return 0 }, Progress: func(int64, int64) {}}
	u.readable = map[string]bool{}
	u.running = &series{repo: r, limit: maxVersions, name: func(number uint64) string { return b.nodeKey(node, keyNumber(number)+runningSuffix) }}
	return u, objectstore.Retry(ctx, func() error { return u.running.put(ctx, []byte("joined\n")) })
}

// ErrChanged is what errors.Is finds if a local file does not match its checksum in the manifest.
var ErrChanged = errors.New("has changed on the node's disk or in its storage tier since its checksum was computed")

// Run calls take for a local backup, and uploads it. finished reports that all members are done, and the backup's record is written.
// That is so for at least the last member. The caller deletes the local backup.
func (u *Upload) Run(ctx context.Context, dir string, take func() (*backup.Manifest, error)) (finished bool, err error) {
	// take may be part of a pause of transactions, which must not wait for the repository.
	var running *marker
	var marking sync.WaitGroup
	var markErr error
	marking.Go(func() { running, markErr = mark(ctx, u.running) })
	m, err := take()
	marking.Wait()
	if markErr == nil {
		defer running.release(ctx)
	}
	if err := errors.Join(err, markErr); err != nil {
		return false, err
	}
	if err := u.send(ctx, dir, m, running); err != nil {
		return false, err
	}
	return u.finish(ctx)
}

// send stores the plan, the files and the manifest.
func (u *Upload) send(ctx context.Context, dir string, m *backup.Manifest, running *marker) error {
	text, err := encodeManifest(u.Backup, m, u.keys)
	if err != nil {
		return err
	}
	plan := u.Backup.nodeKey(u.node, planSuffix)
	if err := u.repo.write(ctx, plan, text); err != nil {
		return err
	}
	if u.Checkpoint.Taken.To != 0 {
		if err := u.repo.writeSealed(ctx, u.Backup.nodeKey(u.node, takenSuffix), u.Checkpoint); err != nil {
			return err
		}
	}
	// The second round notices what happened during the first, which may take hours: a prune that took the backup for dead, or a
	// verify that found damage.
	for range 2 {
		if err := running.renew(ctx); err != nil {
			return err
		}
		if err := u.repo.awaitPrunes(ctx); err != nil {
			return err
		}
		if _, err := u.repo.read(ctx, u.Backup.key(begunName)); errors.Is(err, objectstore.ErrAbsent) {
			return fmt.Errorf("%w: a prune has deleted the backup, which showed no sign of life. Make another backup", ErrNotBegun)
		} else if err != nil {
			return err
		}
		if err := u.sendFiles(ctx, dir, m); err != nil {
			return err
		}
	}
	if err := u.repo.write(ctx, u.Backup.nodeKey(u.node, manifestSuffix), text); err != nil {
		return err
	}
	_ = u.repo.store.Remove(ctx, plan) // it is only a copy of the manifest now
	return nil
}

// lackingFile is a file that a backup must upload.
type lackingFile struct {
	backup.File
	name string // in files/
	flaw error  // of the stored file; nil if none is stored
}

// sendFiles uploads the files that the repository lacks, or cannot read.
func (u *Upload) sendFiles(ctx context.Context, dir string, m *backup.Manifest) error {
	marked, err := u.repo.marks(ctx)
	if err != nil {
		return err
	}
	lacking, err := u.lacking(ctx, m, marked)
	if err != nil {
		return err
	}
	present, before := m.Bytes(), u.uploaded
	for _, f := range lacking {
		present -= f.Bytes
		u.readable[f.name] = true // or the backup fails
	}
	progress := &meter{tell: func(done, _ int64) {
		u.uploaded = before + done
		u.Progress(present+done, u.uploaded)
	}}
	progress.add(0)
	return each(ctx, lacking, func(ctx context.Context, f lackingFile) error {
		err := objectstore.Retry(ctx, func() error { return u.sendFile(ctx, dir, f.File, fileKey(f.name), progress) })
		switch retained := errors.Is(err, objectstore.ErrRetained); {
		case retained && f.flaw != nil:
			return fmt.Errorf("%w, so it cannot be uploaded again: %w. Back up to a new location", err, f.flaw)
		case retained: // another member has stored the file, or an attempt whose reply was lost
			progress.add(f.Bytes)
			return u.repo.probe(ctx, fileKey(f.name))
		case err == nil && marked[f.name]:
			return u.repo.remove(ctx, damagedDir+"/"+f.name)
		}
		return err
	})
}

// lacking returns the files of a manifest that cannot be reused. A listing also shows files that are archived, or whose KMS key is
// disabled, so each listed file is probed once.
func (u *Upload) lacking(ctx context.Context, m *backup.Manifest, marked map[string]bool) (lacking []lackingFile, _ error) {
	sizes, err := u.repo.files(ctx)
	if err != nil {
		return nil, err
	}
	var unproven []lackingFile
	var proven int64
	seen := map[string]bool{}
	for _, file := range m.Files {
		f := lackingFile{File: file, name: u.Backup.storedName(m, file)}
		switch size, listed := sizes[f.name]; {
		case seen[f.name]:
		case marked[f.name] || listed && size != u.storedSize(file):
			f.flaw = &damageError{fileKey(f.name), isDamaged}
			lacking = append(lacking, f)
		case !listed:
			lacking = append(lacking, f)
		case u.readable[f.name]:
			proven += f.Bytes
		default:
			unproven = append(unproven, f)
		}
		seen[f.name] = true
	}
	var mu sync.Mutex
	err = eachOn(ctx, probeWorkers, unproven, func(ctx context.Context, f lackingFile) error {
		f.flaw = u.repo.probe(ctx, fileKey(f.name))
		if objectstore.IsTransient(f.flaw) || ctx.Err() != nil {
			return f.flaw
		}
		mu.Lock()
		defer mu.Unlock()
		if f.flaw != nil {
			lacking, u.Unreadable = append(lacking, f), f.flaw
			return nil
		}
		u.readable[f.name] = true
		proven += f.Bytes
		u.Progress(proven, u.uploaded) // many probes must not look like a backup that hangs
		return nil
	})
	return lacking, err
}

func (u *Upload) storedSize(f backup.File) int64 {
	if u.keys == nil {
		return f.Bytes
	}
	return u.keys.Size(f.Bytes)
}

func (u *Upload) sendFile(ctx context.Context, dir string, f backup.File, key string, progress *meter) error {
	file, err := u.Source.Open(ctx, filepath.Join(backup.Rows(dir), f.Name))
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }() // it was only read
	in := newChecked(file, f, func(n int64) error { progress.add(n); return u.limiter.Wait(ctx, int(n), u.Rate()) })
	var body io.Reader = in
	if u.keys != nil {
		if body, err = u.keys.Encrypt(in); err != nil {
			return err
		}
	}
	if err = u.repo.store.Put(ctx, key, u.storedSize(f), body); err != nil {
		progress.add(-in.read)
	}
	if errors.Is(err, errChecksum) {
		return fmt.Errorf("the file %s %w: run rondo admin scrub", f.Name, ErrChanged)
	}
	if in.failure != nil {
		return fmt.Errorf("read the file %s: %w", f.Name, in.failure)
	}
	return u.repo.failed("write", key, err)
}

// finish writes the record if the manifests of all members are there.
func (u *Upload) finish(ctx context.Context) (finished bool, err error) {
	b := u.Backup
	entries, err := u.repo.list(ctx, backupsDir+"/"+b.Ref())
	if err != nil {
		return false, err
	}
	for _, member := range b.Members {
		if !slices.ContainsFunc(entries, func(e objectstore.Entry) bool { return e.Key == b.nodeKey(member.Node, manifestSuffix) }) {
			return false, nil
		}
	}
	b.Members = slices.Clone(b.Members)
	rings := map[string]bool{}
	for i, member := range b.Members {
		x, err := u.repo.index(ctx, u.Backup, member.Node)
		if err != nil {
			return false, err
		}
		if x.Ring != "" {
			rings[x.Ring] = true
		}
		b.Members[i].Bytes, b.Members[i].Sum = x.Bytes, x.sum
	}
	if len(rings) > 1 {
		return false, errors.New("the ring changed while the members made their copies: make another backup")
	}
	if b.Checkpoint, err = u.joinCheckpoints(ctx); err == nil {
		err = u.repo.writeRecord(ctx, b, finishedName)
	}
	return err == nil, err
}

// joinCheckpoints returns Backup.Checkpoint. REQUIRES: all members have written their manifests.
func (u *Upload) joinCheckpoints(ctx context.Context) (Checkpoint, error) {
	all := u.Checkpoint
	for _, member := range u.Backup.Members {
		var c Checkpoint
		key := u.Backup.nodeKey(member.Node, takenSuffix)
		if err := u.repo.readSealed(ctx, key, &c); errors.Is(err, objectstore.ErrAbsent) {
			return Checkpoint{}, nil
		} else if err != nil {
			return Checkpoint{}, err
		}
		all.Taken.From, all.Taken.To = min(all.Taken.From, c.Taken.From), max(all.Taken.To, c.Taken.To)
	}
	return all, nil
}

// files returns the sizes of all stored files, by name. A file that the listing omits is only uploaded again, or left to the next prune.
func (r *Repository) files(ctx context.Context) (map[string]int64, error) {
	entries, err := r.listOnce(ctx, filesDir)
	sizes := make(map[string]int64, len(entries))
	for _, e := range entries {
		if sum := filepath.Base(e.Key); goodSum.MatchString(sum) && e.Key == fileKey(sum) {
			sizes[sum] = e.Size
		}
	}
	return sizes, err
}
