package endpoint

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/cluster/outbox"
)

// maxProbed limits the databases that are searched for keys. A higher database is found only if INFO lists it.
const maxProbed = 256

// Databases returns the databases that have keys, each with the server's count. The count is only good for showing progress: it can be
// old, or 0. Kvrocks, for example, counts only on request. So SCAN decides whether a database without a count is empty.
// A database that has only the streams of a change feed counts as empty.
func (s Shard) Databases(ctx context.Context) (map[int]int64, error) {
	counts, err := s.counts(ctx)
	if err != nil {
		return nil, err
	}
	keys := map[int]int64{}
	for db, c := range counts {
		keys[db] = c.keys
	}
	err = s.eachDatabase(ctx, func(db int, conn Conn) error {
		if keys[db] > 0 && !s.IsFeed(db) {
			return nil
		}
		delete(keys, db)
		scan := conn.Scan(ctx, 0, "", 100).Iterator()
		found := scan.Next(ctx)
		for found && s.IsFeed(db) && outbox.IsStream(scan.Val()) {
			found = scan.Next(ctx)
		}
		if found || db == 0 && Refused(scan.Err()) { // a caller that needs SCAN must meet the refusal
			keys[db] = 0
		}
		return scan.Err()
	})
	return keys, err
}

// RandomKeys returns up to so many keys of each database, without SCAN. It returns no keys if the server refuses RANDOMKEY.
func (s Shard) RandomKeys(ctx context.Context, most int) (map[int][]string, error) {
	counts, err := s.counts(ctx)
	if err != nil {
		return nil, err
	}
	keys := map[int][]string{}
	err = s.eachDatabase(ctx, func(db int, conn Conn) error {
		// RANDOMKEY draws until it finds a key that has not expired. That can block a Redis whose writes are paused.
		if c := counts[db]; c.expiring > c.keys*9/10 || s.IsFeed(db) {
			return nil
		}
		for range most {
			key, err := conn.RandomKey(ctx).Result()
			if errors.Is(err, redis.Nil) {
				break
			} else if err != nil {
				return err
			}
			keys[db] = append(keys[db], key)
		}
		return nil
	})
	return keys, err
}

// IsFeed reports whether a database is that of a Rondo's change feed.
func (s Shard) IsFeed(db int) bool { return db != 0 && db == s.feedDB }

// CheckTarget returns an error if an import must not write to a database.
func (s Shard) CheckTarget(db int) error {
	if s.Lacks(db) {
		return fmt.Errorf("the target has no database %d, only the databases 0 to %d: start its nodes with a higher --databases (up to %d), "+
			"or give the database a lower number with --db", db, s.rondoDatabases()-1, MaxDatabases)
	}
	if s.IsFeed(db) {
		return fmt.Errorf("database %d of the target holds its change feed: renumber the source's database with --db", db)
	}
	return nil
}

// HasDatabase reports whether a client can select a database.
func (s Shard) HasDatabase(ctx context.Context, db int) (bool, error) {
	if db == 0 {
		return true, nil
	}
	ignored, err := s.ignoresSelect(ctx)
	if ignored || err != nil {
		return false, err
	}
	return accepted(s.Client(db).Ping(ctx).Err())
}

// ignoresSelect reports whether the server answers every SELECT with OK and stays in its only database, as Kvrocks does.
func (s Shard) ignoresSelect(ctx context.Context) (bool, error) {
	if s.rondo {
		return false, nil
	}
	c := s.connect(0)
	defer c.Close()
	return accepted(c.Do(ctx, "SELECT", math.MaxInt32).Err())
}

// accepted turns the error of a command into whether the server has accepted the command.
func accepted(err error) (bool, error) {
	if Refused(err) {
		return false, nil
	}
	return err == nil, err
}

// eachDatabase selects each database in turn, on one connection, since hosted services allow few. It ignores a refusal that visit returns.
func (s Shard) eachDatabase(ctx context.Context, visit func(db int, conn Conn) error) error {
	single, err := s.ignoresSelect(ctx)
	if err != nil {
		return err
	}
	c := s.connect(0)
	defer c.Close()
	conn := unwrap(c).Conn()
	defer conn.Close()
	for db := range maxProbed {
		_, err := accepted(visit(db, conn))
		if err != nil || single || s.Lacks(db+1) {
			return err
		}
		more, err := accepted(conn.Select(ctx, db+1).Err())
		if !more {
			return err
		}
	}
	return nil
}

// keyCount is a server's count of one database.
type keyCount struct{ keys, expiring int64 }

// counts returns the counts that are not 0.
func (s Shard) counts(ctx context.Context) (map[int]keyCount, error) {
	if s.rondo {
		return s.rondoCounts(ctx)
	}
	info, err := ReadInfo(ctx, s.Client(0), "keyspace")
	counts := map[int]keyCount{}
	for name, value := range info {
		var db int
		var c keyCount
		_, _ = fmt.Sscanf(name+" "+value, "db%d keys=%d,expires=%d", &db, &c.keys, &c.expiring) // a missing number stays 0
		if c.keys > 0 {
			counts[db] = c
		}
	}
	return counts, err
}
