package replay

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
)

// A batch is sent when it has this many commands or bytes.
const (
	batchCommands = 512
	batchBytes    = 1 << 20
)

// sender runs commands in order, one batch at a time. It never sends a command twice.
type sender struct {
	ctx       context.Context
	target    endpoint.Shard
	confirmed map[int]bool // databases that the target has
	done      int64        // commands that have succeeded

	// The batch. Its connection is in database 0 before and after it.
	pipe   redis.Pipeliner
	queued []queued
	bytes  int64
	db     int
}

type queued struct {
	source command
	reply  *redis.Cmd
}

func newSender(ctx context.Context, target endpoint.Shard) sender {
	return sender{ctx: ctx, target: target, confirmed: map[int]bool{}, pipe: target.Client(0).Pipeline()}
}

// add queues args, which stand for the command c, to run in the target's database db.
func (s *sender) add(c command, db int, args [][]byte) error {
	if !s.confirmed[db] { // after a refused SELECT, the rest of the batch would run in the wrong database
		if err := confirmDatabase(s.ctx, s.target, db); err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
		s.confirmed[db] = true
	}
	s.use(db)
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = arg
	}
	values[0] = string(args[0])
	s.queued = append(s.queued, queued{c, s.pipe.Do(s.ctx, values...)})
	if s.bytes += sizeOf(args); len(s.queued) >= batchCommands || s.bytes >= batchBytes {
		return s.flush()
	}
	return nil
}

func (s *sender) use(db int) {
	if db != s.db {
		s.db = db
		s.pipe.Do(s.ctx, "SELECT", db)
	}
}

func (s *sender) flush() error {
	if len(s.queued) == 0 {
		return nil
	}
	s.use(0)
	var failure error
	for _, reply := range endpoint.Exec(s.ctx, s.pipe) {
		if failure == nil && !errors.Is(reply.Err(), redis.Nil) {
			failure = reply.Err()
		}
	}
	var first error
	for _, q := range s.queued {
		switch err := q.reply.Err(); {
		case err == nil || errors.Is(err, redis.Nil):
			s.done++
		case first != nil:
		case endpoint.Code(err) != "" && !endpoint.Transient(err):
			first = fmt.Errorf("%s: the target refused it: %w", q.source, err)
		default:
			first = fmt.Errorf("%s: %w. It is unknown whether this command and the next ones have run, and a second run could change the data", q.source, err)
		}
	}
	if first == nil && failure != nil { // of a SELECT
		first = fmt.Errorf("%s, or a command after it: %w", s.queued[0].source, failure)
	}
	clear(s.queued)
	s.queued, s.bytes = s.queued[:0], 0
	return first
}

// confirmDatabase returns an error unless the target has the database.
func confirmDatabase(ctx context.Context, target endpoint.Shard, db int) error {
	err := endpoint.Retry(ctx, func() error {
		pipe := target.Client(0).Pipeline()
		pipe.Do(ctx, "SELECT", db)
		pipe.Do(ctx, "SELECT", 0)
		_, err := pipe.Exec(ctx)
		return err
	})
	if endpoint.Code(err) == "ERR" {
		return fmt.Errorf("the data uses database %d, which the target does not have: %w. "+
			"Raise the setting databases, or renumber the database with --db", db, err)
	}
	if err != nil {
		return fmt.Errorf("select database %d of the target: %w", db, err)
	}
	return target.CheckTarget(db)
}
