package dropin

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/gofrs/flock"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/migrate"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/replay"
	"github.com/rondokv/rondo/node/inprocess"
)

// Prepare imports Redis's files if the data directory is new. In the image, the process then becomes the owner of that directory.
func (p *Plan) Prepare(ctx context.Context) error {
	dir := p.Settings.Dir
	used, err := hasFiles(dir)
	if err != nil {
		return err
	}
	source, err := p.findSource()
	switch {
	case used && source != "":
		p.say(fmt.Sprintf("%s is not imported, because %s has data already.", source, dir))
	case used:
	case err != nil:
		return fmt.Errorf("cannot look for Redis's data: %w", err)
	case source != "":
		err := p.importOnce(ctx, source)
		if err != nil && ctx.Err() != nil {
			return fmt.Errorf("the import of %s was interrupted. The next start imports from the beginning", source)
		} else if err != nil {
			return fmt.Errorf("the import of %s failed, so the node does not start: %w", source, err)
		}
	case exists(stagingOf(dir)):
		return fmt.Errorf("%s is from an interrupted import, but Redis's files are gone. Put them back, or delete that directory to start empty", stagingOf(dir))
	}
	if !p.image.startedAsRoot() {
		return nil
	}
	return takeOver(dir)
}

// takeOver makes the process the owner of the data directory, which it creates if necessary.
func takeOver(dir string) error {
	if !exists(dir) {
		if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
			return err
		}
		if owner, err := ownerOf(filepath.Dir(dir)); err == nil && owner.uid != 0 {
			return become(owner) // the node creates the directory
		}
		if err := os.Mkdir(dir, 0o700); err != nil {
			return err
		}
		if err := errors.Join(handOver(dir), disk.SyncDir(filepath.Dir(dir))); err != nil {
			return err
		}
	}
	owner, err := ownerOf(dir)
	if err != nil {
		return err
	}
	return become(owner)
}

// findSource returns the path that Redis would load, or "" if Redis has no data. If only the other kind of file exists, it returns
// that file, although Redis would start empty.
func (p *Plan) findSource() (string, error) {
	if _, err := os.Stat(p.redisDir); err != nil { // Redis refuses a missing directory too
		return "", err
	}
	aof := p.directive("appendfilename", "appendonly.aof")
	aofDir := filepath.Join(p.redisDir, p.directive("appenddirname", "appendonlydir"))
	paths := []string{filepath.Join(aofDir, aof+".manifest"), filepath.Join(p.redisDir, aof), aofDir}
	rdb := filepath.Join(p.redisDir, p.directive("dbfilename", "dump.rdb"))
	if p.is("appendonly", "yes") {
		paths = append(paths, rdb)
	} else {
		paths = slices.Insert(paths, 0, rdb)
	}
	for _, path := range paths {
		info, err := os.Lstat(path)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return "", err
		case info.IsDir() && path == aofDir: // without a manifest; the import explains that
			if used, err := hasFiles(path); used || err != nil {
				return path, err
			}
		case info.Size() > 0 || filepath.Base(path) != aof: // the AOF of Redis 6 is empty until the first write
			return path, nil
		}
	}
	return "", nil
}

func stagingOf(dir string) string { return dir + ".importing" }

// importOnce fills the data directory completely, or not at all.
func (p *Plan) importOnce(ctx context.Context, source string) (err error) {
	if !p.standalone() {
		return errors.New("only a standalone node imports at its start. Move Redis's files away, start the cluster, and run rondo import")
	}
	dir := p.Settings.Dir
	parent, staging := filepath.Dir(dir), stagingOf(dir)
	if err := os.MkdirAll(parent, 0o755); err != nil {
		return err
	}
	lock := flock.New(parent, flock.SetFlag(os.O_RDONLY))
	if locked, err := lock.TryLock(); err != nil {
		return err
	} else if !locked {
		return fmt.Errorf("another process is importing into %s", parent)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if used, err := hasFiles(dir); used || err != nil { // another process has just finished
		return err
	}
	if err := os.RemoveAll(staging); err != nil {
		return err
	}
	p.say(fmt.Sprintf("Importing %s. The ports open when the import is complete.", source))
	done, err := p.load(ctx, source, staging)
	if err == nil && p.image.startedAsRoot() {
		err = handOver(staging)
	}
	if err != nil {
		return err
	}
	if err := os.Remove(dir); err != nil && !errors.Is(err, fs.ErrNotExist) { // it is empty
		return fmt.Errorf("%w. Choose a data directory below the root of the volume", err)
	}
	if err := errors.Join(os.Rename(staging, dir), disk.SyncDir(parent)); err != nil {
		return err
	}
	p.say(fmt.Sprintf("The import is complete. Keys: %d, function libraries: %d, commands: %d.", done.Loaded.Keys, done.Loaded.Libraries, done.Commands))
	return nil
}

// load imports a source into a new store, through a node that no client can use. The store is durable when load returns.
func (p *Plan) load(ctx context.Context, source, dir string) (done replay.Summary, err error) {
	password := rand.Text()
	settings := map[string]string{
		"listen": "127.0.0.1:0", "admin": conf.Off, "requirepass": password,
		"proto-max-bulk-len": "512mb", "operation-timeout": "1m", "shutdown-timeout": "10m",
	}
	// The first start fixes some of these settings. The others describe the machine.
	for _, name := range []string{
		"cluster.name", "replicas", "replicas-by-dc", "placement.peers", "partition.slots", "databases.one-slot",
		"name", "dc", "rack", "weight", "disk.reserve",
	} {
		if s, ok := conf.Lookup(name); ok && conf.IsGiven(p.Settings.Source(name)) {
			settings[name] = s.Get(p.Settings.Config)
		}
	}
	n, err := inprocess.Start(ctx, inprocess.Options{Dir: dir, Settings: settings})
	if err != nil {
		return done, err
	}
	defer func() { err = errors.Join(err, n.Close()) }()
	address, err := endpoint.Parse(n.ClusterAddr, endpoint.Options{Password: password})
	if err != nil {
		return done, err
	}
	target, err := endpoint.Open(ctx, address)
	if err != nil {
		return done, err
	}
	defer target.Close()
	o := replay.Options{AllowTruncated: !p.is("aof-load-truncated", "no"), Note: p.say}
	return migrate.Files(ctx, source, target, migrate.FileOptions{Options: o})
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
