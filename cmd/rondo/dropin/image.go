package dropin

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// imageMarker exists only in the image. It is a file, because a variable could reach a node outside the image by accident.
const imageMarker = "/usr/share/rondo/image"

// account is the owner of a file or a process.
type account struct{ uid, gid int }

func rondoAccount() account { return account{10001, 10001} }

// redisAccount is the user of Redis's and Valkey's images.
func redisAccount() account { return account{999, 1000} }

// Image has the paths of the image that deploy/container/Dockerfile builds. A nil Image stands for any other machine.
type Image struct {
	Data   string // Redis's volume
	Home   string // Rondo's volume
	Mounts string // the process's table of mounts
}

// FindImage returns nil unless the process runs in the image.
func FindImage() *Image {
	if _, err := os.Stat(imageMarker); err != nil {
		return nil
	}
	return &Image{Data: "/data", Home: "/var/lib/rondo", Mounts: "/proc/self/mountinfo"}
}

// DefaultDir returns the image's value of RONDO_DIR.
func (im *Image) DefaultDir() string { return filepath.Join(im.Home, "data") }

// hasRondoVolume reports whether the container has a volume or files at Home. Without a volume, every user may list that directory.
func (im *Image) hasRondoVolume() (bool, error) {
	table, err := os.ReadFile(im.Mounts)
	if err != nil {
		return false, fmt.Errorf("cannot tell whether %s is a volume: %w", im.Home, err)
	}
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 4 && isWithin(fields[4], im.Home) {
			return true, nil
		}
	}
	return hasFiles(im.Home)
}

// startedAsRoot reports whether the process should change its user. The image starts as root, as Redis's image does, because
// the owner of a volume is not known in advance.
func (im *Image) startedAsRoot() bool { return im != nil && os.Getuid() == 0 }

// LeaveRoot makes a command of rondo run as the owner of the container's data directory, or else as the user rondo. dir is RONDO_DIR.
func (im *Image) LeaveRoot(dir string) error {
	if !im.startedAsRoot() {
		return nil
	}
	for _, path := range []string{dir, filepath.Join(im.Data, storeName)} {
		if owner, err := ownerOf(path); err == nil {
			return become(owner)
		}
	}
	return become(rondoAccount())
}

// newOwner returns the owner for a new data directory in parent.
func newOwner(parent string) (account, error) {
	owner, err := ownerOf(parent)
	if err != nil || owner.uid != 0 {
		return owner, err
	}
	info, err := os.Stat(parent)
	if err != nil || info.Mode()&0o001 == 0 { // only root can enter
		return owner, err
	}
	return redisAccount(), nil
}

// handOver gives a directory that root has just made to the user who will run the node. If the container may not change owners
// or its user, the directory stays root's.
func handOver(dir string) error {
	owner, err := newOwner(filepath.Dir(dir))
	if err != nil || !mayHandOver() {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer func() { _ = root.Close() }() // nothing was written through it
	var paths []string
	err = fs.WalkDir(root.FS(), ".", func(path string, _ fs.DirEntry, err error) error {
		paths = append(paths, path)
		return err
	})
	for i := len(paths) - 1; i >= 0 && err == nil; i-- { // the directory itself is last, so root keeps its access
		err = root.Lchown(paths[i], owner.uid, owner.gid)
	}
	return err
}

// hasFiles reports whether a directory exists and is not empty.
func hasFiles(dir string) (bool, error) {
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) { // a broken link is an error
		return false, nil
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return false, fmt.Errorf("cannot read the directory: %w", err)
	}
	for _, e := range entries {
		if e.Name() != "lost+found" {
			return true, nil
		}
	}
	return false, nil
}
