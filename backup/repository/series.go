package repository

import (
	"context"
	"errors"
	"slices"

	"github.com/rondokv/rondo/objectstore"
)

const (
	// maxVersions is how often one key is written. A bucket with versioning keeps every write, and S3 servers limit the versions of a key.
	maxVersions = 100
	// keptKeys is how many keys of a series stay. A reader may have listed the older key just before the newer key appeared.
	keptKeys = 2
	// keysTried limits the keys that one write tries. The second key is refused too if the reply to its first request was lost.
	keysTried = 3
)

// series is an object that is written again and again: a marker or a report. It moves to its next key after some writes, and whenever
// the bucket refuses to replace the present key. It is not safe for concurrent use.
type series struct {
	repo  *Repository
	name  func(number uint64) string
	limit int // of the writes of one key

	number uint64   // of the present key
	writes int      // of that key, including the failed writes, which may have left a version
	keys   []string // that exist, oldest first
}

// put writes the object, and deletes its superseded keys. It does not retry after a transient failure.
func (s *series) put(ctx context.Context, content []byte) (err error) {
	for range keysTried {
		if s.writes >= s.limit {
			s.number++
			s.writes = 0
		}
		s.writes++
		key := s.name(s.number)
		err = s.repo.failed("write", key, s.repo.replace(ctx, key, content))
		if err == nil {
			s.supersede(ctx, key)
		}
		if !errors.Is(err, objectstore.ErrRetained) {
			break
		}
		s.writes = s.limit
	}
	return err
}

func (s *series) supersede(ctx context.Context, newest string) {
	if !slices.Contains(s.keys, newest) {
		s.keys = append(s.keys, newest)
	}
	for ; len(s.keys) > keptKeys; s.keys = s.keys[1:] {
		_ = s.repo.store.Remove(ctx, s.keys[0]) // or a prune does
	}
}
