package backup

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/disk"
)

const (
	manifestName = "BACKUP.json"
	rowsName     = "rows"
)

// A release refuses a manifest whose version is above its own. So each new store format needs a new version.
//
//	2       the rows are of store format 4
//	3       of store format 8
//	4 to 6  they may have the forms of the feature level with that number
//	7       of feature level 7 or 8: releases 0.7 and 0.8 both write this version
//	8       of feature level 9, since the store has format 16
//	9       of store format 17
const manifestVersion = 9

// Manifest says what a backup is of.
type Manifest struct {
	Version int           `json:"version"`
	Name    string        `json:"name"`
	Began   time.Time     `json:"began"` // what was acknowledged before is in it
	Program string        `json:"program"`
	Node    object.NodeID `json:"node"`
	Secret  object.Secret `json:"secret"`  // of the keys' hashes
	Ceiling object.HLC    `json:"ceiling"` // above every stamp of the node in the rows
	Ring    []byte        `json:"ring,omitempty"`
	Files   []File        `json:"files"` // of rows/, sorted by name
	Sum     string        `json:"sum"`   // SHA-256 of the manifest with an empty sum
}

// Rows returns the directory with the files of the backup in dir.
func Rows(dir string) string { return filepath.Join(dir, rowsName) }

// File is a file of the copy.
type File struct {
	Name   string `json:"name"`
	Bytes  int64  `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// Bytes returns how many bytes all files have.
func (m *Manifest) Bytes() int64 { return totalBytes(m.Files) }

func totalBytes(files []File) (n int64) {
	for i := range files {
		n += files[i].Bytes
	}
	return n
}

// Document returns the ring that the node was in; nil if it had none.
func (m *Manifest) Document() (*founding.Document, error) {
	if len(m.Ring) == 0 {
		return nil, nil
	}
	d, _, err := founding.DecodeDocument(m.Ring)
	return d, err
}

// Encode returns the manifest as it is stored, with its checksum.
func (m *Manifest) Encode() ([]byte, error) {
	sealed := *m
	sealed.Sum = ""
	b, err := json.MarshalIndent(&sealed, "", " ")
	if err != nil {
		return nil, err
	}
	sum := sha256.Sum256(b)
	sealed.Sum = hex.EncodeToString(sum[:])
	return json.MarshalIndent(&sealed, "", " ")
}

// Write makes the directory a backup. The manifest is there whole or not at all.
func (m *Manifest) Write(dir string) error {
	b, err := m.Encode()
	if err != nil {
		return err
	}
	return disk.Replace(filepath.Join(dir, manifestName), b)
}

// ErrBackup is what errors.Is finds where a directory is no usable backup. The text says why, and what to do.
var ErrBackup = errors.New("no usable backup")

// ErrNewer is what errors.Is finds, too, if the backup needs a newer program.
var ErrNewer = errors.New("the backup is of a newer version")

type backupError struct {
	text  string
	newer bool
}

func (e *backupError) Error() string { return e.text }
func (e *backupError) Is(target error) bool {
	return target == ErrBackup || target == ErrNewer && e.newer
}

func unusable(format string, args ...any) error {
	return &backupError{text: fmt.Sprintf(format, args...)}
}

// anotherCopy is what to do about a damaged backup.
const anotherCopy = "Use another copy of it, or an older backup of all members. If the other members of the ring can be restored, " +
	"restore them without this one, and have a new node take its place (rondo admin node replace)"

// Read returns the manifest of the backup in dir.
func Read(dir string) (*Manifest, error) {
	b, err := os.ReadFile(filepath.Join(dir, manifestName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, missing(dir)
	}
	if err != nil {
		return nil, err
	}
	return Decode(b, dir)
}

// Decode returns the manifest that Encode has made. Errors call the backup dir.
func Decode(b []byte, dir string) (*Manifest, error) {
	var m Manifest
	if err := json.Unmarshal(b, &m); err != nil {
		return nil, unusable("the backup %s is damaged: its %s cannot be read (%v). %s", dir, manifestName, err, anotherCopy)
	}
	if m.Version > manifestVersion {
		return nil, &backupError{text: fmt.Sprintf("the backup %s was made by a newer version of rondo (%s): restore it with that one", dir, m.Program), newer: true}
	}
	if again, err := m.Encode(); err != nil || string(again) != string(b) {
		return nil, unusable("the backup %s is damaged: its %s has been changed. %s", dir, manifestName, anotherCopy)
	}
	return &m, nil
}

// Check reads a whole backup, and returns nil if no byte of it has changed.
func Check(ctx context.Context, dir string, progress func(done, all int64)) error {
	m, err := Read(dir)
	if err != nil {
		return err
	}
	p := fileReader{ctx: ctx, all: m.Bytes(), tell: progress}
	return m.check(dir, func(name string, _ *File) (string, error) { return p.sum(name, nil) })
}

// check compares the files of the backup in dir with the manifest. read returns the checksum of one.
func (m *Manifest) check(dir string, read func(name string, f *File) (string, error)) error {
	for i := range m.Files {
		f := &m.Files[i]
		if !filepath.IsLocal(f.Name) || filepath.Base(f.Name) != f.Name {
			return unusable("the backup %s is damaged: it has a file named %q", dir, f.Name)
		}
		sum, err := read(filepath.Join(dir, rowsName, f.Name), f)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			return unusable("the backup %s is not whole: %s/%s is missing. %s", dir, rowsName, f.Name, anotherCopy)
		case err != nil:
			return err
		case sum != f.SHA256:
			return unusable("the backup %s is damaged: %s/%s has other bytes than were backed up. %s", dir, rowsName, f.Name, anotherCopy)
		}
	}
	return nil
}

// missing says what a directory without a manifest is.
func missing(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var inside []string
	for _, e := range entries {
		if _, err := os.Stat(filepath.Join(dir, e.Name(), manifestName)); err == nil {
			inside = append(inside, e.Name())
		}
		if e.Name() == rowsName {
			return unusable("%s is not a whole backup: it was interrupted, or only a part of it was copied, since %s is missing. Use another one",
				dir, manifestName)
		}
	}
	if len(inside) > 0 {
		return unusable("%s holds backups: name one of them (%s)", dir, strings.Join(inside, ", "))
	}
	return unusable("%s holds no backup of rondo: %s is missing", dir, manifestName)
}

// Names of the saved states that describe the data, and not the node. A store that is merged from several members has only these,
// and upgrade.LibrarySetState.
const (
	CatalogState        = "catalog"         // users, ring-wide settings and function libraries
	CatalogMissingState = "catalog-missing" // exists while the node has no usable catalog
	LayoutState         = "layout"          // the databases whose keys are in one slot
)
