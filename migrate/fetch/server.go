package fetch

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/selection"
)

// Server is a server that is read. Its methods may be called concurrently.
type Server struct {
	// NoDump is the server's refusal of DUMP, or nil.
	NoDump error

	server                        *endpoint.Server
	hasMemoryUsage, hasExpireTime bool
	ahead                         time.Duration // of the server's clock, against this machine's
}

// Command is a command about one key.
type Command struct {
	Key  string
	Args []any
}

// On returns the command that has the key as its first argument.
func On(name, key string, rest ...any) Command {
	return Command{key, append([]any{name, key}, rest...)}
}

// Sub returns the command that has the key after a subcommand.
func Sub(name, subcommand, key string, rest ...any) Command {
	return Command{key, append([]any{name, subcommand, key}, rest...)}
}

// Open finds out which commands the server allows, and reads its clock.
func Open(ctx context.Context, server *endpoint.Server) (*Server, error) {
	const absent = "rondo:fetch:no-such-key"
	s := &Server{server: server}
	replies, err := s.Pipeline(ctx, 0, []Command{On("DUMP", absent), Sub("MEMORY", "USAGE", absent), On("PEXPIRETIME", absent)})
	if err != nil {
		return nil, err
	}
	s.NoDump, s.hasMemoryUsage, s.hasExpireTime = Refusal(replies[0]), Refusal(replies[1]) == nil, Refusal(replies[2]) == nil
	err = endpoint.Retry(ctx, func() error {
		now, err := server.Shards()[0].Client(0).Time(ctx).Result()
		if err == nil {
			s.ahead = time.Until(now)
		}
		return err
	})
	if err != nil && !endpoint.Refused(err) {
		return nil, fmt.Errorf("TIME: %w", err)
	}
	return s, nil
}

// IsRondo reports whether the server is a Rondo.
func (s *Server) IsRondo() bool { return s.server.Shards()[0].IsRondo() }

// Now returns the time of the server's clock, in ms since the Unix epoch.
func (s *Server) Now() int64 { return time.Now().Add(s.ahead).UnixMilli() }

// Refusal returns a reply of Pipeline if it is an error, and otherwise nil.
func Refusal(reply any) error {
	err, _ := reply.(error)
	return err
}

// Pipeline sends read commands, each to the shard of its key. A reply is nil, a string, an int64, a []any, or the error with which the
// server refused the command.
func (s *Server) Pipeline(ctx context.Context, db int, commands []Command) ([]any, error) {
	byShard := map[endpoint.Shard][]int{}
	for i, c := range commands {
		shard := s.server.ShardOf([]byte(c.Key))
		byShard[shard] = append(byShard[shard], i)
	}
	replies := make([]any, len(commands))
	for shard, open := range byShard {
		err := endpoint.Retry(ctx, func() (failure error) {
			pipe, sent := shard.Client(db).Pipeline(), make([]*redis.Cmd, len(open))
			for j, i := range open {
				sent[j] = pipe.Do(ctx, commands[i].Args...)
			}
			endpoint.Exec(ctx, pipe)
			var failed []int
			for j, i := range open {
				switch reply, err := sent[j].Result(); {
				case err == nil || errors.Is(err, redis.Nil):
					replies[i] = reply
				case endpoint.Refused(err):
					replies[i] = err
				default:
					failed, failure = append(failed, i), fmt.Errorf("%s %q: %w", commands[i].Args[0], commands[i].Key, err)
				}
			}
			open = failed
			return failure
		})
		if err != nil {
			return nil, err
		}
	}
	return replies, nil
}

// Do is Pipeline for commands that the server must not refuse.
func (s *Server) Do(ctx context.Context, db int, commands ...Command) ([]any, error) {
	replies, err := s.Pipeline(ctx, db, commands)
	for i, reply := range replies {
		if err := Refusal(reply); err != nil {
			return nil, fmt.Errorf("%s %q: %w", commands[i].Args[0], commands[i].Key, err)
		}
	}
	return replies, err
}

// Databases returns the numbers of the databases that have keys, ascending, and an estimate of their keys.
// It fails if the user may not select one of them.
func (s *Server) Databases(ctx context.Context) (numbers []int, keys int64, err error) {
	all := map[int]bool{}
	for _, shard := range s.server.Shards() {
		var counts map[int]int64
		if err := endpoint.Retry(ctx, func() (err error) { counts, err = shard.Databases(ctx); return err }); err != nil {
			return nil, 0, fmt.Errorf("listing the databases: %w", err)
		}
		for db, n := range counts {
			all[db], keys = true, keys+n
		}
	}
	numbers = slices.Sorted(maps.Keys(all))
	for _, db := range numbers {
		has, err := s.HasDatabase(ctx, db)
		if err != nil {
			return nil, 0, err
		} else if !has {
			return nil, 0, fmt.Errorf("database %d has keys, but cannot be selected: allow SELECT for this user", db)
		}
	}
	return numbers, keys, nil
}

// HasDatabase reports whether the server lets a client select the database.
func (s *Server) HasDatabase(ctx context.Context, db int) (has bool, err error) {
	err = endpoint.Retry(ctx, func() (err error) { has, err = s.server.Shards()[0].HasDatabase(ctx, db); return err })
	return has, err
}

// RandomKeys returns up to so many keys of each shard, by database. It does not use SCAN.
func (s *Server) RandomKeys(ctx context.Context, most int) (map[int][]string, error) {
	all := map[int][]string{}
	for _, shard := range s.server.Shards() {
		var drawn map[int][]string
		err := endpoint.Retry(ctx, func() (err error) { drawn, err = shard.RandomKeys(ctx, most); return err })
		if err != nil {
			return nil, fmt.Errorf("RANDOMKEY: %w", err)
		}
		for db, keys := range drawn {
			all[db] = append(all[db], keys...)
		}
	}
	return all, nil
}

// Scan calls page with the names of all keys of a database, about 500 at a time. As with SCAN, a key can come twice, and a key that is
// created or deleted meanwhile may not come.
func (s *Server) Scan(ctx context.Context, db int, page func(keys []string) error) error {
	const count = 500
	for _, shard := range s.server.Shards() {
		var keys []string
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			err := endpoint.Retry(ctx, func() error {
				found, next, err := shard.Client(db).Scan(ctx, cursor, "", count).Result()
				if err == nil {
					keys, cursor = append(keys, found...), next
				}
				return err
			})
			if err != nil {
				return fmt.Errorf("SCAN of database %d: %w", db, err)
			}
			if len(keys) >= count/2 || cursor == 0 && len(keys) > 0 {
				if err := page(keys); err != nil {
					return err
				}
				keys = nil
			}
		}
	}
	return nil
}

// ErrNoFunctions means that a server does not know FUNCTION LIST, or forbids it.
var ErrNoFunctions = errors.New("FUNCTION LIST is refused")

// Libraries returns the code of the function libraries by their names, for each shard.
func (s *Server) Libraries(ctx context.Context) ([]map[string]string, error) {
	var all []map[string]string
	for _, shard := range s.server.Shards() {
		var list []any
		err := endpoint.Retry(ctx, func() (err error) {
			list, err = shard.Client(0).Do(ctx, "FUNCTION", "LIST", "WITHCODE").Slice()
			return err
		})
		if endpoint.Refused(err) {
			return nil, fmt.Errorf("%w: %w", ErrNoFunctions, err)
		} else if err != nil {
			return nil, fmt.Errorf("FUNCTION LIST: %w", err)
		}
		code := map[string]string{}
		for _, library := range list {
			fields := Fields(library)
			code[Text(fields["library_name"])] = Text(fields["library_code"])
		}
		all = append(all, code)
	}
	return all, nil
}

// Text returns a reply that is a string, and "" for any other.
func Text(reply any) string {
	text, _ := reply.(string)
	return text
}

// Int returns a reply that is an integer, and 0 for any other.
func Int(reply any) int64 {
	n, _ := reply.(int64)
	return n
}

// Array returns a reply that is an array, and nil for any other.
func Array(reply any) []any {
	items, _ := reply.([]any)
	return items
}

// Fields returns a reply that has names and values in turn.
func Fields(reply any) map[string]any {
	items, fields := Array(reply), map[string]any{}
	for i := 1; i < len(items); i += 2 {
		fields[Text(items[i-1])] = items[i]
	}
	return fields
}

// RouteBetween finds out which types can go from the source to the target.
func RouteBetween(ctx context.Context, source, target *endpoint.Server) (selection.Route, error) {
	to := target.Shards()[0]
	route := selection.Route{Kvrocks: source.Product == "Kvrocks" || target.Product == "Kvrocks"}
	if to.IsRondo() {
		route.BothRondo = source.Shards()[0].IsRondo()
		return route, nil
	}
	// Without arguments the command does nothing, and its refusal does not depend on the user's rights.
	err := endpoint.Retry(ctx, func() error { return to.Client(0).Do(ctx, "JSON.SET").Err() })
	if err != nil && endpoint.Code(err) == "" {
		return selection.Route{}, fmt.Errorf("target: %w", err)
	}
	route.NoJSON = redis.HasErrorPrefix(err, "unknown command")
	return route, nil
}

// Spread runs work on four goroutines for every job that produce hands out, so that the waits for servers overlap. It calls collect with
// each result on the caller's goroutine. Nothing is queued: while collect runs, the workers finish one job each and wait. The first error
// ends all of it.
func Spread[Job, Result any](
	ctx context.Context,
	produce func(ctx context.Context, hand func(Job) error) error,
	work func(context.Context, Job) (Result, error),
	collect func(Result) error,
) error {
	const workers = 4
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	jobs, results := make(chan Job), make(chan Result)
	var crew, closer sync.WaitGroup
	crew.Go(func() {
		defer close(jobs)
		err := produce(ctx, func(job Job) error {
			jobs <- job
			return ctx.Err()
		})
		if err != nil {
			cancel(err)
		}
	})
	for range workers {
		crew.Go(func() {
			for job := range jobs {
				if ctx.Err() != nil {
					continue
				}
				if result, err := work(ctx, job); err != nil {
					cancel(err)
				} else {
					results <- result
				}
			}
		})
	}
	closer.Go(func() {
		crew.Wait()
		close(results)
	})
	for result := range results {
		if ctx.Err() != nil {
			continue
		}
		if err := collect(result); err != nil {
			cancel(err)
		}
	}
	closer.Wait()
	return context.Cause(ctx)
}
