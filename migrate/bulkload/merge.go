package bulkload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
)

// ErrTaken means that a merge would have to replace a key or a function library that it has not written.
var ErrTaken = errors.New("the name is already in use on the target")

// sendClaimed sends a batch, and with a Ledger changes only the keys that it can claim.
func (l *Loader) sendClaimed(b batch) error {
	if l.options.KeepExisting {
		return b.createMissing(l)
	}
	if l.options.Ledger == nil {
		return b.send(l.ctx, l.target.Client(b.db))
	}
	var keys, deleted []string
	for _, w := range b.writes {
		keys = append(keys, string(w.key))
		if w.action == actionDelete {
			deleted = append(deleted, string(w.key))
		}
	}
	taken, err := l.options.Ledger.Claim(l.ctx, b.db, keys)
	if err != nil {
		return err
	}
	isTaken := func(w write) bool { return slices.Contains(taken, string(w.key)) }
	b.writes = slices.DeleteFunc(b.writes, func(w write) bool { return w.action == actionDelete && isTaken(w) })
	if i := slices.IndexFunc(b.writes, isTaken); i >= 0 {
		err = name{b.db, b.writes[i].key}.explain(ErrTaken)
	} else {
		err = b.send(l.ctx, l.target.Client(b.db))
	}
	if err == nil {
		return l.options.Ledger.Release(l.ctx, b.db, deleted)
	}
	if !endpoint.Transient(err) { // another source may need the names that were not written
		ctx, cancel := context.WithTimeout(context.WithoutCancel(l.ctx), 5*time.Second)
		defer cancel()
		err = errors.Join(err, l.options.Ledger.Release(ctx, b.db, keys))
	}
	return err
}

// addClaimed writes a part of a large key. With a Ledger, it claims the key before the first part.
func (l *Loader) addClaimed(k *largeKey, r rdb.Record) error {
	if r.First && l.options.Ledger != nil {
		taken, err := l.options.Ledger.Claim(l.ctx, k.db, []string{string(k.key)})
		if err != nil {
			return err
		} else if len(taken) > 0 {
			return ErrTaken
		}
	}
	return k.add(r)
}

// mergeLibrary loads a library unless the target has the same code. It replaces nothing, since other sources may use the target's library.
func (l *Loader) mergeLibrary(code string) error {
	c := l.target.Client(0)
	return endpoint.Retry(l.ctx, func() error {
		refusal := c.FunctionLoad(l.ctx, code).Err()
		if !endpoint.Refused(refusal) || !strings.Contains(refusal.Error(), "already exists") {
			return refusal
		}
		present, err := c.FunctionList(l.ctx, redis.FunctionListQuery{WithCode: true}).Result()
		if err != nil || slices.ContainsFunc(present, func(library redis.Library) bool { return library.Code == code }) {
			return err
		}
		return fmt.Errorf("%w: %w\nload the same code on both sides with FUNCTION LOAD REPLACE, and import again", ErrTaken, refusal)
	})
}

func (l *Loader) addLibrary(code []byte) {
	if l.options.Ledger == nil {
		l.addCode(&l.libraries, code, "FUNCTION", "LOAD", "REPLACE")
	} else if err := l.mergeLibrary(string(code)); err != nil {
		l.fail(fmt.Errorf("FUNCTION LOAD of %.60q: %w", code, err))
	} else {
		l.libraries.Add(1)
	}
}
