package bulkload

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
	keyslot "github.com/rondokv/rondo/server/command"
)

// create returns the command that writes the key only if it is missing.
func (w *write) create() command {
	if w.action == actionRestore {
		return command{"RESTORE", w.key, w.expiresAt, w.value, "ABSTTL"}
	}
	return append(w.command(), "NX")
}

// kept describes a key that the target has already.
func (w *write) kept(seed maphash.Seed) (keptKey, error) {
	k := keptKey{key: w.key, expiresAt: w.expiresAt, value: newDigest(seed)}
	if w.action == actionRestore {
		return k, k.value.addPayload(w.value)
	}
	k.value.add(&rdb.Value{Type: rdb.TypeString, String: w.value})
	return k, nil
}

// createMissing is send for Options.KeepExisting. A key whose first reply was lost counts as kept.
func (b *batch) createMissing(l *Loader) error {
	var left, existing []write
	for _, w := range b.writes {
		if w.action == actionDelete {
			w.count.Add(1)
		} else {
			left = append(left, w)
		}
	}
	err := endpoint.Retry(l.ctx, func() (first error) {
		p := l.target.Client(b.db).Pipeline()
		for i := range left {
			p.Do(l.ctx, left[i].create()...)
		}
		var failed []write
		for i, reply := range endpoint.Exec(l.ctx, p) {
			switch err := confirmed(reply.(*redis.Cmd)); {
			case err == nil:
				left[i].count.Add(1)
			case errors.Is(err, redis.Nil) || endpoint.Code(err) == "BUSYKEY":
				existing = append(existing, left[i])
			default:
				failed, first = append(failed, left[i]), cmp.Or(first, err)
			}
		}
		left = failed
		return first
	})
	if err != nil {
		return name{b.db, left[0].key}.explain(err)
	}
	kept := make([]keptKey, len(existing))
	for i, w := range existing {
		if kept[i], err = w.kept(l.seed); err != nil {
			return name{b.db, w.key}.explain(err)
		}
	}
	if err := l.keep(b.db, kept); err != nil {
		return name{b.db, kept[0].key}.explain(err)
	}
	return nil
}

// confirmed returns the error of a command. A broken connection may leave a command with neither a reply nor an error.
func confirmed(c *redis.Cmd) error {
	if c.Err() == nil && c.Val() == nil {
		return io.ErrUnexpectedEOF
	}
	return c.Err()
}

// stagedLifetime is when the temporary key of a killed load expires.
const stagedLifetime = 24 * time.Hour

// stagedKey writes a large key under a temporary name, and then renames it. Writing in place could delete or mix with a key that a client
// creates meanwhile. And the next load would keep the half key of a killed load.
type stagedKey struct {
	parts *largeKey // has the temporary name
	final name
	value *digest // of the parts so far
	kept  bool    // the target has the key
}

func stage(k *largeKey, seed maphash.Seed) *stagedKey {
	s := &stagedKey{parts: k, final: k.name, value: newDigest(seed)}
	k.key = temporaryName(k.key)
	return s
}

const temporarySuffix = ":rondo-restoring:"

// temporaryName returns a new name that begins with the key, so the same rights and keyspace rules apply. It is in the key's slot, unless the
// key is too long for that search: a rename between slots only costs more.
func temporaryName(key []byte) []byte {
	const searchBytes = 64 << 20
	stem, slot := slices.Concat(key, []byte(temporarySuffix+rand.Text()[:12])), keyslot.Slot(key)
	candidate := stem
	for i := 0; i < searchBytes/len(stem) && keyslot.Slot(candidate) != slot; i++ {
		candidate = strconv.AppendInt(candidate[:len(stem)], int64(i), 36)
	}
	return candidate
}

// load writes the next part, and ends the load after an error.
func (s *stagedKey) load(l *Loader, r rdb.Record) {
	switch err := s.add(r); {
	case err != nil:
		l.fail(s.final.explain(err))
		s.parts.abandon()
	case !r.Last:
	case s.kept:
		s.parts.abandon()
		if err := l.keep(s.final.db, []keptKey{{key: s.final.key, expiresAt: s.parts.expiresAt, value: s.value}}); err != nil {
			l.fail(s.final.explain(err))
		}
	default:
		l.keys.Add(1)
	}
}

func (s *stagedKey) add(r rdb.Record) (err error) {
	s.value.add(r.Value)
	if r.First {
		s.kept, err = s.exists()
	}
	if err != nil || s.kept {
		return err
	}
	k := s.parts
	if err := k.add(r); err != nil {
		return err
	}
	if !r.Last {
		return k.send(command{"PEXPIRE", k.key, stagedLifetime.Milliseconds()})
	}
	if k.expiresAt == 0 {
		if err := k.send(command{"PERSIST", k.key}); err != nil {
			return err
		}
	}
	return s.rename()
}

func (s *stagedKey) exists() (found bool, err error) {
	err = endpoint.Retry(s.parts.ctx, func() (err error) {
		found, err = s.parts.client.Do(s.parts.ctx, "EXISTS", s.final.key).Bool()
		return err
	})
	return found, err
}

func (s *stagedKey) rename() error {
	k := s.parts
	err := endpoint.Retry(k.ctx, func() error {
		renamed, err := k.client.Do(k.ctx, "RENAMENX", k.key, s.final.key).Bool()
		s.kept = err == nil && !renamed
		return err
	})
	switch {
	case err == nil:
		return nil
	case !redis.HasErrorPrefix(err, "no such key"):
		return fmt.Errorf("%w\nif the key is too large for RENAMENX, restore it with --replace, which needs no rename", err)
	case k.expiresAt != 0 && k.expiresAt <= time.Now().UnixMilli():
		return nil
	}
	found, err := s.exists() // the reply to an earlier try may have been lost
	if err == nil && !found {
		return errChanged
	}
	return err
}
