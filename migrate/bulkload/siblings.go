package bulkload

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
)

// siblingKey is a string with several values.
type siblingKey struct {
	name
	values    [][]byte // newest first
	expiresAt int64
}

// addSiblings writes a key with all its siblings, in place of the record's value. It returns false if the key has only one value.
func (l *Loader) addSiblings(r rdb.Record) bool {
	if l.options.Siblings == nil || r.Value.Type != rdb.TypeString {
		return false
	}
	values, err := l.options.Siblings(r.DB, r.Key)
	k := siblingKey{name: name{r.DB, r.Key}, values: values, expiresAt: r.ExpiresAt}
	switch {
	case err != nil:
		l.fail(fmt.Errorf("%s: read its siblings: %w", k.name, err))
	case len(values) == 0:
		return false
	case !slices.ContainsFunc(values, func(v []byte) bool { return !l.fits(k.name, len(v)) }):
		in := l.workerOf(r.Key)
		l.enqueue(in, func() {
			if err := l.loadSiblings(k); err != nil {
				l.fail(k.explain(err))
			}
		})
	}
	return true
}

func (l *Loader) loadSiblings(k siblingKey) error {
	most, why, err := l.siblingLimit(k.name)
	if err != nil {
		return err
	}
	fitting := k
	fitting.values = k.values[:min(len(k.values), most)]
	written, err := l.writeSiblings(fitting)
	switch {
	case err != nil:
		return err
	case !written:
		return l.keepSiblings(k)
	case len(k.values) > most:
		l.differs(k.name, fmt.Sprintf("has got only the newest %d of %d siblings, because %s", most, len(k.values), why))
	}
	l.keys.Add(1)
	return nil
}

// siblingLimit returns how many values the target lets a key have, and the reason for that limit.
func (l *Loader) siblingLimit(key name) (most int, why string, err error) {
	// The empty context deletes nothing. The longer name has the key's rule, and cannot have another type.
	err = send(l.ctx, l.target.Client(key.db), []command{{"DELCTX", slices.Concat(key.key, []byte(temporarySuffix)), ""}})
	if redis.HasErrorPrefix(err, "this key does not keep siblings") {
		return 1, "the target lacks the rule conflict: siblings for it", nil
	}
	return object.MaxSiblings, "a write cannot add more", err
}

// writeSiblings writes all values in one transaction. That is safe to repeat, because its first SET replaces the key. It returns false
// if it has kept the target's key.
func (l *Loader) writeSiblings(k siblingKey) (written bool, err error) {
	last := len(k.values) - 1
	oldest := write{action: actionSet, key: k.key, value: k.values[last], expiresAt: k.expiresAt}
	commands := []command{oldest.command()}
	for _, value := range slices.Backward(k.values[:last]) {
		commands = append(commands, command{"SET", k.key, value, "CTX", "", "KEEPTTL"})
	}
	client := l.target.Client(k.db)
	if !l.options.KeepExisting {
		return true, endpoint.Retry(l.ctx, func() error { return transact(l.ctx, client, commands) })
	}
	create := func(tx endpoint.Conn) error {
		found, err := tx.Exists(l.ctx, string(k.key)).Result()
		written = found == 0
		if err != nil || !written {
			return err
		}
		return transact(l.ctx, tx, commands)
	}
	for range mostConflicts {
		err = endpoint.Retry(l.ctx, func() error { return client.Watch(l.ctx, create, string(k.key)) })
		if !errors.Is(err, redis.TxFailedErr) {
			return written, err
		}
	}
	return false, errChanged
}

// keepSiblings counts a key that the target has already, and reports it if its siblings or its expiry differ.
func (l *Loader) keepSiblings(k siblingKey) error {
	l.kept.Add(1)
	replies, err := l.ask(k.db, []command{{"GETCTX", k.key}, {"PEXPIRETIME", k.key}})
	if err != nil {
		return err
	}
	reply, err := replies[0].Slice()
	var theirs []any
	if len(reply) == 2 {
		theirs, _ = reply[1].([]any)
	}
	same := slices.EqualFunc(k.values, theirs, func(a []byte, b any) bool { return string(a) == b })
	l.judge(k.name, k.expiresAt, same && sameExpiry(k.expiresAt, replies[1]), errors.Join(err, replies[1].Err()))
	return nil
}
