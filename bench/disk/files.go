package disk

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// dropEvery is how often the files of a cold cell are dropped from the page cache. A server can read thousands of blocks in that time,
// so a small data set is partly cached again before the next drop.
const dropEvery = 20 * time.Millisecond

// eachFile calls do for the regular files below dir. Files that the server deletes meanwhile are skipped. So is the directory
// "archive", in which Kvrocks keeps old logs for its replicas.
func eachFile(dir string, do func(path string) error) error {
	return filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
		case d.IsDir() && d.Name() == "archive":
			return fs.SkipDir
		case d.Type().IsRegular():
			err = do(path)
		}
		if errors.Is(err, fs.ErrNotExist) && path != dir {
			return nil
		}
		return err
	})
}

// dataSize returns the bytes of a server's files.
func dataSize(dir string) (size int64, err error) {
	err = eachFile(dir, func(path string) error {
		info, err := os.Lstat(path)
		if err == nil {
			size += info.Size()
		}
		return err
	})
	return size, err
}

// dropFiles drops the files below dir from the page cache. The kernel keeps dirty pages, unless sync writes them first.
func dropFiles(dir string, sync bool) error {
	err := eachFile(dir, func(path string) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		if sync {
			err = f.Sync()
		}
		return errors.Join(err, dropPages(f), f.Close())
	})
	if err != nil {
		return fmt.Errorf("drop files from the page cache: %w", err)
	}
	return nil
}

// cacheFiles reads the files below dir into the page cache. Some virtual machines take back the pages of a server that waits for its turn.
func cacheFiles(dir string) error {
	err := eachFile(dir, func(path string) error {
		f, err := os.Open(path)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, f)
		return errors.Join(err, f.Close())
	})
	if err != nil {
		return fmt.Errorf("read files into the page cache: %w", err)
	}
	return nil
}

// whileCold runs work, and keeps the files below dir out of the page cache meanwhile.
func whileCold(dir string, work func() error) error {
	if err := dropFiles(dir, true); err != nil {
		return err
	}
	stop, dropped := make(chan struct{}), make(chan error)
	go func() {
		tick := time.NewTicker(dropEvery)
		defer tick.Stop()
		var err error
		for {
			select {
			case <-tick.C:
				err = cmp.Or(err, dropFiles(dir, false))
			case <-stop:
				dropped <- err
				return
			}
		}
	}()
	err := work()
	close(stop)
	return errors.Join(err, <-dropped)
}
