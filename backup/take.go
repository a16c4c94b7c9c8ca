package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/disk"
)

var goodName = regexp.MustCompile(`^[A-Za-z0-9_-][A-Za-z0-9._-]{0,63}$`)

// CheckName returns nil for a name that a backup may have.
func CheckName(name string) error {
	if !goodName.MatchString(name) {
		return fmt.Errorf("a backup's name has up to 64 letters, digits, dots, dashes and underscores, not %q", name)
	}
	return nil
}

// Taking is a backup that is being made.
type Taking struct {
	Name, Program string
	Dir           string // the data directory; the backup goes to Where(Dir, Name)
	// Staged puts the backup into Staging(Dir), for an upload. Tables whose checksums the last staged backup had are not read again.
	// A staged backup may have stubs: read it through a Source.
	Staged bool
	// Rate bounds the bytes a second that are read for checksums; 0: as fast as it goes.
	Rate int64
	// Settle turns the committed transactions into rows before the copy is made, since a restore drops the registers; it may be nil.
	Settle func(context.Context) error
	// Confirm is called when the content of the copy is fixed, before any file is copied. Its error discards the backup; it may be nil.
	Confirm func(context.Context) error
	// Progress is told how many bytes of all have checksums.
	Progress func(done, all int64)
}

// Where returns the directory of a node's backup.
func Where(dir, name string) string { return filepath.Join(dir, engine.BackupsDir, name) }

// Take backs up the store of a node that serves. copied is called once the copy is consistent, with the ring that it is of; what was applied
// before Take was called is in it then. After an error nothing is left. One backup of a store may be made at a time.
func (t *Taking) Take(ctx context.Context, store *engine.Store, copied func(*founding.Document)) (m *Manifest, err error) {
	err = engine.DirOf(store).Do(t.Dir, func(dir string) error {
		inside := *t
		inside.Dir = dir
		m, err = inside.take(ctx, store, copied)
		return err
	})
	return m, err
}

func (t *Taking) take(ctx context.Context, store *engine.Store, copied func(*founding.Document)) (m *Manifest, err error) {
	if err := CheckName(t.Name); err != nil {
		return nil, err
	}
	dir, err := t.makeDir()
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(dir))
		}
	}()
	source, rows := NewSource(store), Rows(dir)
	if source.tier != nil && !t.Staged {
		// Stubs keep their objects in the tier. So they wait in the staging directory, which a node deletes after a crash.
		rows = Rows(Staging(t.Dir))
		defer func() { err = errors.Join(err, Unstage(t.Dir)) }()
		if err := errors.Join(source.checkSpace(source.tier.Status().RemoteBytes), Unstage(t.Dir), os.Mkdir(Staging(t.Dir), 0o700)); err != nil {
			return nil, err
		}
	}
	m = &Manifest{Name: t.Name, Program: t.Program, Began: time.Now().UTC()}
	m.Node, _, m.Secret = store.Identity()
	ring, err := member.RingOf(store)
	if err != nil {
		return nil, err
	}
	if t.Settle != nil {
		if err := t.Settle(ctx); err != nil {
			return nil, err
		}
	}
	m.Ceiling, err = store.CopyNotifying(rows, func() error {
		if err := m.settle(store, ring); err != nil || t.Confirm == nil {
			return err
		}
		return t.Confirm(ctx)
	})
	if err != nil {
		return nil, err
	}
	copied(ring)
	m.Version = manifestVersion
	known := new(checksums)
	if t.Staged {
		known = readChecksums(t.Dir, m.Node)
	}
	if m.Files, err = t.sums(ctx, source, rows, known); err != nil {
		return nil, err
	}
	if t.Staged {
		err = known.write(t.Dir)
	} else if rows != Rows(dir) {
		err = errors.Join(os.Rename(rows, Rows(dir)), disk.SyncDir(Staging(t.Dir)), disk.SyncDir(dir))
	}
	if err != nil {
		return nil, err
	}
	return m, m.Write(dir)
}

// makeDir returns the new, empty directory of the backup.
func (t *Taking) makeDir() (string, error) {
	dir := Where(t.Dir, t.Name)
	if t.Staged {
		dir = Staging(t.Dir)
		if err := Unstage(t.Dir); err != nil {
			return "", err
		}
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o700); err != nil {
		return "", err
	}
	if _, err := os.Stat(filepath.Join(dir, manifestName)); errors.Is(err, fs.ErrNotExist) {
		if err := os.RemoveAll(dir); err != nil { // what a node has left that was killed meanwhile
			return "", err
		}
	}
	if err := os.Mkdir(dir, 0o700); errors.Is(err, fs.ErrExist) {
		return "", fmt.Errorf("there is a backup named %s already in %s: remove it, or give this one another name", t.Name, filepath.Dir(dir))
	} else if err != nil {
		return "", err
	}
	return dir, nil
}

// settle notes the ring, which must not have changed until the content of the copy was fixed.
func (m *Manifest) settle(store *engine.Store, ring *founding.Document) (err error) {
	if ring == nil {
		return nil
	}
	again, err := member.RingOf(store)
	if err != nil {
		return err
	}
	if again.Hash() != ring.Hash() {
		return founding.ErrMoving
	}
	m.Ring, err = ring.EncodeStored()
	return err
}

// chunk is how many bytes are read at a time.
const chunk = 1 << 20

// sums returns the files of dir with their checksums. It reads only the files that known lacks, and leaves the tables of dir in known.
// Unless the backup is staged, it replaces the stubs by their tables.
func (t *Taking) sums(ctx context.Context, source *Source, dir string, known *checksums) (files []File, err error) {
	entries, err := os.ReadDir(dir) // sorted
	if err != nil {
		return nil, err
	}
	var versions []string
	var downloads []File
	p := fileReader{ctx: ctx, rate: t.Rate, tell: t.Progress, background: source.background}
	for _, e := range entries {
		info, err := e.Info()
		if err != nil {
			return nil, err
		}
		version := tableVersion(info)
		f, remote, err := source.stub(filepath.Join(dir, e.Name()))
		switch {
		case err != nil:
			return nil, err
		case !remote:
			f = File{Name: e.Name(), Bytes: info.Size(), SHA256: known.Tables[version]}
		case !t.Staged:
			downloads = append(downloads, f)
		}
		if f.SHA256 == "" {
			p.all += f.Bytes
		}
		files, versions = append(files, f), append(versions, version)
	}
	p.all += totalBytes(downloads)
	if err := source.fill(dir, downloads, &p); err != nil {
		return nil, err
	}
	known.Tables = map[string]string{}
	for i := range files {
		f := &files[i]
		if f.SHA256 == "" {
			if f.SHA256, err = p.sum(filepath.Join(dir, f.Name), nil); err != nil {
				return nil, err
			}
		}
		if versions[i] != "" {
			known.Tables[versions[i]] = f.SHA256
		}
	}
	return files, nil
}

// fileReader reads files at a limited rate.
type fileReader struct {
	ctx        context.Context
	rate       int64 // bytes a second; 0: no bound
	limiter    Limiter
	background background
	done, all  int64
	tell       func(done, all int64)
}

// advance reports progress, and waits as long as the rate requires.
func (p *fileReader) advance(bytes int64) error {
	p.done += bytes
	p.tell(p.done, p.all)
	return p.limiter.Wait(p.ctx, int(bytes), p.rate)
}

// sum returns the checksum of a file, and writes what it reads to w unless that is nil.
func (p *fileReader) sum(name string, w io.Writer) (string, error) {
	f, err := p.background.open(name)
	if err != nil {
		return "", err
	}
	h := sha256.New()
	to := io.Writer(h)
	if w != nil {
		to = io.MultiWriter(h, w)
	}
	for more := true; more && err == nil; {
		var n int64
		n, err = io.CopyN(to, f, chunk)
		if more = err == nil; errors.Is(err, io.EOF) {
			err = nil
		}
		err = errors.Join(err, p.advance(n))
	}
	return hex.EncodeToString(h.Sum(nil)), errors.Join(err, f.Close())
}

// These names begin with a dot, which the name of a backup cannot.
const (
	stagingName   = ".upload"
	checksumsName = ".checksums"
)

// Staging returns where in the data directory dir a backup waits for its upload.
func Staging(dir string) string { return Where(dir, stagingName) }

// Unstage deletes the staged backup of the data directory dir, if there is one.
func Unstage(dir string) error { return os.RemoveAll(Staging(dir)) }

// ForgetChecksums makes the next staged backup read all tables.
func ForgetChecksums(dir string) error { return os.RemoveAll(Where(dir, checksumsName)) }

// checksums are those of the tables in a node's last staged backup.
type checksums struct {
	Node   object.NodeID     `json:"node"`
	Tables map[string]string `json:"tables"` // by tableVersion
}

// tableVersion identifies the contents of a table, which the store never changes. It is empty for any other file.
// The time is needed because a store that is rolled back uses file numbers again.
func tableVersion(info fs.FileInfo) string {
	if !strings.HasSuffix(info.Name(), ".sst") {
		return ""
	}
	return fmt.Sprintf("%s %d %d", info.Name(), info.Size(), info.ModTime().UnixNano())
}

// readChecksums returns no checksums if the file is missing, damaged, or of another node.
func readChecksums(dir string, node object.NodeID) *checksums {
	c := new(checksums)
	if _, err := disk.ReadJSON(Where(dir, checksumsName), c); err != nil || c.Node != node {
		return &checksums{Node: node}
	}
	return c
}

func (c *checksums) write(dir string) error { return disk.WriteJSON(Where(dir, checksumsName), c) }
