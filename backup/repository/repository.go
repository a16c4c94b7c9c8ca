package repository

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/objectstore"
)

// The layout, which docs/design/backup.md explains.
const (
	plainVersion     = 1
	encryptedVersion = 2 // programs that cannot encrypt refuse it
	versionKey       = "repository.json"

	filesDir   = "files"
	backupsDir = "backups"
	damagedDir = "damaged"
	prunesDir  = "prunes"
	tmpDir     = "tmp"

	begunName    = "begun.json"
	finishedName = "finished.json"

	runningSuffix  = ".running"
	takenSuffix    = ".taken"
	planSuffix     = ".plan"
	manifestSuffix = ".json"
)

var (
	goodID  = regexp.MustCompile(`^[0-9a-f]{12}$`)
	goodSum = regexp.MustCompile(`^[0-9a-f]{64}$`)
)

// fileKey returns the key of a file. REQUIRES: sum matches goodSum.
func fileKey(sum string) string { return filesDir + "/" + sum[:2] + "/" + sum }

func newID() string {
	var b [6]byte
	_, _ = rand.Read(b[:]) // it never fails
	return hex.EncodeToString(b[:])
}

// Repository is an open repository. It is safe for concurrent use, and needs no closing.
type Repository struct {
	location string
	store    objectstore.Store
	keys     *keyring
}

// ErrNoRepository is what errors.Is finds if the storage works, but no backup was ever made to the location.
var ErrNoRepository = errors.New("there is no backup repository")

// The first request has short limits, since wrong settings must show quickly.
const (
	openTimeout  = 10 * time.Second
	openPatience = 2 * time.Second
)

// Open opens the repository in a directory, or at s3://bucket/prefix. It writes nothing.
func Open(ctx context.Context, location string, o Options) (*Repository, error) {
	r, err := locate(ctx, location, o)
	if err != nil {
		return nil, err
	}
	if _, err := r.version(ctx); err != nil {
		return nil, err
	}
	r.requireMount()
	return r, nil
}

// requireMount makes all later requests fail while a directory is not mounted. An empty mount point would list no backups.
func (r *Repository) requireMount() {
	if s, ok := r.store.(objectstore.Detached); ok {
		d := directoryAt(r.location)
		d.Marker = versionKey
		r.store = objectstore.Detached{Store: d, Gate: s.Gate}
	}
}

// Create is like Open, but makes the repository if there is none. It makes neither a bucket nor the parent of a directory, which may
// be a mount that is missing.
func Create(ctx context.Context, location string, o Options) (*Repository, error) {
	r, err := locate(ctx, location, o)
	if err != nil {
		return nil, err
	}
	if !IsS3(location) {
		// Verify and prune write to these directories. If root ran those commands and made the directories, the nodes could not read them.
		err := stdx.Detach(ctx, o.calls, func() error { return directoryAt(r.location).Create(ctx, tmpDir, prunesDir, damagedDir) })
		if err != nil {
			return nil, fmt.Errorf("make the repository %s: %w", r.location, advisePrune(err))
		}
	}
	if err := r.prepare(ctx); err != nil {
		return nil, err
	}
	r.requireMount()
	return r, nil
}

// prepare writes the version of a new repository. It keeps encrypted and plain backups in separate repositories.
func (r *Repository) prepare(ctx context.Context) error {
	keys, err := r.keys.encrypter()
	if err != nil {
		return err
	}
	want := plainVersion
	if keys != nil {
		want = encryptedVersion
	}
	switch version, err := r.version(ctx); {
	case errors.Is(err, ErrNoRepository): // a new version could turn off the encryption of an existing repository
		all, err := r.scan(ctx, time.Now())
		if err != nil {
			return err
		}
		reports, err := r.list(ctx, reportsDir)
		if err != nil {
			return err
		}
		if len(all) > 0 || slices.ContainsFunc(reports, func(e objectstore.Entry) bool { return goodReportKey.MatchString(e.Key) }) {
			if version, _ := r.version(ctx); version == want { // another node has just made the repository
				return nil
			}
			return fmt.Errorf("the repository %s has backups, but its %s was not found: try again. If the file was deleted, put it back with "+
				"the text {\"version\":%d}, or version %d if the backups are encrypted", r.location, versionKey, plainVersion, encryptedVersion)
		}
	case err != nil || version == want:
		return err
	case version == encryptedVersion:
		return r.encryptedError()
	default: // a node without the setting may have made the repository, for a backup that the other nodes refused
		for _, dir := range []string{backupsDir, filesDir, reportsDir, segmentsDir} {
			entries, err := r.list(ctx, dir)
			if err != nil {
				return err
			}
			if len(entries) > 0 {
				return fmt.Errorf("the repository %s has backups that are not encrypted: choose a new location for encrypted backups", r.location)
			}
		}
	}
	return r.write(ctx, versionKey, fmt.Appendf(nil, "{\"version\":%d}\n", want))
}

func locate(ctx context.Context, location string, o Options) (r *Repository, err error) {
	keys := &keyring{public: slices.Sorted(slices.Values(o.PublicKeys)), file: o.KeyFile}
	if !IsS3(location) {
		if regexp.MustCompile(`^[A-Za-z0-9]+://`).MatchString(location) {
			return nil, errors.New("the location of a repository is a directory, or s3://bucket/prefix: the URL of the server belongs in backup.endpoint")
		}
		location, err = filepath.Abs(location)
		return &Repository{location: location, store: objectstore.Detached{Store: directoryAt(location), Gate: o.calls}, keys: keys}, err
	}
	location, ok := conf.BackupLocation(location)
	if !ok {
		return nil, fmt.Errorf("the location of a repository is %s", conf.ExpectLocation)
	}
	// Connect reads the files of the credentials and the authority.
	b, err := stdx.DetachValue(ctx, o.calls, func() (*objectstore.Bucket, error) { return objectstore.Connect(ctx, location, o.S3) })
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", location, err)
	}
	return &Repository{location: location, store: b, keys: keys}, nil
}

func directoryAt(root string) objectstore.Directory {
	return objectstore.Directory{Root: root, Drafts: tmpDir, Records: backupsDir}
}

func (r *Repository) version(ctx context.Context) (int, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	var b []byte
	err := objectstore.RetryFor(ctx, openPatience, func() (err error) { b, err = readOnce(ctx, r.store, versionKey); return err })
	if errors.Is(err, objectstore.ErrAbsent) || errors.Is(err, fs.ErrNotExist) {
		return 0, fmt.Errorf("%w at %s", ErrNoRepository, r.location)
	} else if err != nil {
		return 0, fmt.Errorf("open %s: %w", r.location, err)
	}
	var stored struct{ Version int }
	switch err := json.Unmarshal(b, &stored); {
	case err != nil || stored.Version < 1:
		return 0, fmt.Errorf("%s/%s is damaged, or is not of Rondo: it should contain {\"version\":%d}, or version %d if it is encrypted",
			r.location, versionKey, plainVersion, encryptedVersion)
	case stored.Version > encryptedVersion:
		return 0, fmt.Errorf("the repository %s has version %d, and needs a newer rondo", r.location, stored.Version)
	}
	return stored.Version, nil
}

// afterwards returns a short context for cleaning up, also after ctx has ended.
func afterwards(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second)
}

// Options say how to reach a repository, and which keys to use.
type Options struct {
	S3         objectstore.Options
	PublicKeys []string // encrypt new backups; empty: no encryption
	KeyFile    string   // has the private keys; it is read only to decrypt a backup

	calls *stdx.DetachGate // shared by all attempts to open the repository; may be nil
}

// hangingCalls limits the threads that a hanging mount can block.
const hangingCalls = 64

// OptionsOf returns the options in a node's settings and in env, as os.Environ gives it.
func OptionsOf(c conf.Config, env []string) Options {
	keys := strings.FieldsFunc(c.BackupPublicKeys, func(r rune) bool { return r == ',' })
	return Options{S3: objectstore.OptionsOf(c, env), PublicKeys: keys, KeyFile: c.BackupKeyFile, calls: &stdx.DetachGate{Spare: hangingCalls}}
}

// CheckKeys finds a mistyped public key before the first backup does.
func (o Options) CheckKeys() error {
	if len(o.PublicKeys) == 0 {
		return nil
	}
	if _, err := encryption.ParsePublicKeys(o.PublicKeys); err != nil {
		return fmt.Errorf("setting backup.public-keys: %w", err)
	}
	return nil
}

// Choose returns the location of a request in its normal form: the requested location, or else the setting backup.to. It is empty if
// there is neither. foreign reports that it differs from the setting, so that the operator of the node has not approved it.
func Choose(requested, configured string) (location string, foreign bool, err error) {
	if requested == "" {
		return configured, false, nil
	}
	location, ok := conf.BackupLocation(requested)
	if !ok { // not quoted: a URL may contain a password
		return "", false, fmt.Errorf("the location of a repository is %s", conf.ExpectLocation)
	}
	return location, location != configured, nil
}

// IsS3 reports whether a location is in a bucket.
func IsS3(location string) bool { return strings.HasPrefix(location, "s3://") }

// Exists reports whether a directory is a repository.
func Exists(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, versionKey))
	return err == nil
}
