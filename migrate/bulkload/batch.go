package bulkload

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
)

// command is the arguments of one command.
type command = []any

type action uint8

const (
	actionDelete action = iota
	actionSet
	actionRestore
)

// write replaces or deletes one small key.
type write struct {
	action     action
	key, value []byte
	expiresAt  int64
	count      *atomic.Int64 // grows when the write is acknowledged
}

func wholeKey(r rdb.Record, count *atomic.Int64) write {
	w := write{action: actionSet, key: r.Key, value: r.Value.String, expiresAt: r.ExpiresAt, count: count}
	if r.Value.Type != rdb.TypeString {
		w.action, w.value = actionRestore, r.Value.AppendPayload(nil)
	}
	return w
}

func (w *write) command() command {
	switch {
	case w.action == actionDelete:
		return command{"DEL", w.key}
	case w.action == actionRestore:
		return command{"RESTORE", w.key, w.expiresAt, w.value, "REPLACE", "ABSTTL"}
	case w.expiresAt != 0:
		return command{"SET", w.key, w.value, "PXAT", w.expiresAt}
	}
	return command{"SET", w.key, w.value}
}

// batch is the writes of one pipeline.
type batch struct {
	db     int
	writes []write
}

func (b *batch) send(ctx context.Context, c *endpoint.Client) error {
	commands := make([]command, len(b.writes))
	for i := range b.writes {
		commands[i] = b.writes[i].command()
	}
	done, err := sendCounted(ctx, c, commands)
	for _, w := range b.writes[:done] {
		w.count.Add(1)
	}
	if err != nil {
		return name{b.db, b.writes[done].key}.explain(err)
	}
	return nil
}

// send runs idempotent commands as one pipeline. After a transient error it sends the failed command and all later ones again.
func send(ctx context.Context, c *endpoint.Client, commands []command) error {
	_, err := sendCounted(ctx, c, commands)
	return err
}

// sendCounted is send, and also returns how many commands came before the one that failed.
func sendCounted(ctx context.Context, c *endpoint.Client, commands []command) (done int, err error) {
	err = endpoint.Retry(ctx, func() error {
		p := c.Pipeline()
		for _, args := range commands[done:] {
			p.Do(ctx, args...)
		}
		replies, err := p.Exec(ctx)
		if err == nil {
			done = len(commands)
			return nil
		}
		for i, reply := range replies {
			if reply.Err() != nil {
				if endpoint.Code(reply.Err()) != "" { // a broken connection may leave unsent commands without an error
					done += i
				}
				return reply.Err()
			}
		}
		return err
	})
	return done, err
}

// name is a key in its database.
type name struct {
	db  int
	key []byte
}

func (n name) String() string { return fmt.Sprintf("key %.200q in database %d", n.key, n.db) }

// explain adds the key and the user's next step to an error.
func (n name) explain(err error) error { return fmt.Errorf("%s: %w%s", n, err, advice(err)) }

// AdviseSkipping adds the user's next step to an error of rdb.File, if the error is about an unsupported key.
func AdviseSkipping(err error) error {
	at, inFile := errors.AsType[*rdb.FileError](err)
	if _, unsupported := errors.AsType[rdb.UnsupportedError](err); unsupported && inFile && at.Key != nil {
		return fmt.Errorf("%w%s", err, advice(err))
	}
	return err
}

const adviceToSkip = "\nadd --skip-unsupported to leave such keys out, and to get a list of them"

func advice(err error) string {
	var unsupported rdb.UnsupportedError
	switch code := endpoint.Code(err); {
	case errors.Is(err, rdb.ErrFilter):
		return adviceToSkip
	case redis.HasErrorPrefix(err, "unknown command 'JSON.SET'"):
		return "\nthe target lacks the JSON type: load its JSON module, or add --skip-unsupported to leave the documents out"
	case errors.As(err, &unsupported):
		if strings.Contains(string(unsupported), rdb.JSONName) {
			return "\nimport the running server with --scan, which reads such documents as text"
		}
		if unsupported.Skippable() {
			return adviceToSkip
		}
		return "\nRondo cannot store this key: delete or convert it on the source, and import again"
	case errors.Is(err, ErrTaken):
		return "\ndelete or rename the key on one side, and import again; or start over with --flush and either --db or --exclude-prefix, so that the names differ"
	case redis.HasErrorPrefix(err, "unknown command 'HPEXPIREAT'"):
		return "\nfields with a TTL need Redis 7.4 or Valkey 9: upgrade the target, or use rondo export, which can drop these TTLs"
	case errors.Is(err, errChanged):
		return "\nanother client has written the key, or it was evicted: stop other writers, check maxmemory on the target, and import again"
	case code == "OOM":
		return "\nraise maxmemory on the target, or set it to 0, and import again"
	case code == "MISCONF":
		return "\nthe target cannot write to its disk: see its log, free disk space, and import again"
	case code == "NOPERM":
		return "\nimport as a user of the target that has the rights ~* +@all"
	case code == "NOAUTH" || code == "WRONGPASS":
		return "\nthe target's password has changed: import again with the new password"
	case endpoint.Transient(err):
		return "\ncheck that the target's nodes are up, and import again"
	}
	return ""
}
