package repository

import (
	"context"
	"fmt"

	"github.com/klauspost/compress/s2"

	"github.com/rondokv/rondo/backup/archive"
)

// The directories of the continuous backup.
const (
	reportsDir  = "reports"
	segmentsDir = "segments"
)

// ringDir names the directory of a cluster, whose id may be any text.
func ringDir(ring string) string { return sumOf([]byte(ring))[:16] }

func segmentKey(ring string, s archive.Segment) string {
	return segmentsDir + "/" + ringDir(ring) + "/" + hexID(s.Node) + "/" + s.Name()
}

// PutSegment compresses, encrypts and stores a segment, and returns its stored size. It tries only once.
func (r *Repository) PutSegment(ctx context.Context, ring string, s archive.Segment, content []byte) (int, error) {
	keys, err := r.keys.encrypter()
	if keys == nil && err == nil {
		err = r.requirePlain(ctx)
	}
	stored := s2.Encode(nil, content)
	if keys != nil && err == nil {
		stored, err = keys.EncryptBytes(stored)
	}
	if err != nil {
		return 0, err
	}
	s.Sum = sumOf(stored)
	return len(stored), r.writeOnce(ctx, segmentKey(ring, s), stored)
}

// requirePlain fails in an encrypted repository. A node with keys may have made it at the same time as this node.
func (r *Repository) requirePlain(ctx context.Context) error {
	version, err := r.version(ctx)
	if version == encryptedVersion {
		return r.encryptedError()
	}
	return err
}

func (r *Repository) encryptedError() error {
	return fmt.Errorf("the repository %s is encrypted: set backup.public-keys on all nodes", r.location)
}
