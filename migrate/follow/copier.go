package follow

import (
	"cmp"
	"container/list"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
)

// copiesAtOnce is how many stale keys are fetched in one pipeline, and so held in memory.
const copiesAtOnce = 256

// errNotNow means that the source is failing over, so its offset says nothing about the received stream.
var errNotNow = errors.New("the source's offset is not known")

// keyCopy is the value of a key at an offset of the stream.
type keyCopy struct {
	key       Key
	offset    int64
	payload   []byte // of DUMP; nil if the key does not exist
	expiresAt int64  // 0: never
	typeName  string // only if unsupported keys are skipped
}

func (k *keyCopy) unsupported() bool {
	return k.typeName != "" && !selection.Route{}.Supports(k.typeName)
}

// copier fetches stale keys from the source, and writes them when the replay has reached their offsets.
type copier struct {
	source, target endpoint.Shard
	historyID      func() string
	beforeRedis7   bool
	load           bulkload.Options
	skip           func(selection.Unsupported)

	pending   []keyCopy // by ascending offset
	pendingOf string    // their replication id
	nextFetch time.Time
}

// due reports whether a copy has to be written before the command that starts at an offset.
func (c *copier) due(offset int64) bool { return len(c.pending) > 0 && c.pending[0].offset <= offset }

// fetch gets the oldest stale keys of one database, unless copies are pending. It keeps the source busy for a third of the time at most.
// A source that is down or failing over is asked again later.
func (c *copier) fetch(ctx context.Context, stale *staleKeys) error {
	began := time.Now()
	if len(c.pending) > 0 || stale.len() == 0 || began.Before(c.nextFetch) {
		return nil
	}
	var err error
	c.pendingOf = c.historyID()
	keys := stale.oldest(copiesAtOnce)
	db := keys[0].DB
	c.pending, err = c.readAll(ctx, slices.DeleteFunc(keys, func(k Key) bool { return k.DB != db }))
	c.nextFetch = time.Now().Add(2 * time.Since(began))
	if code := endpoint.Code(err); endpoint.Transient(err) || errors.Is(err, errNotNow) || code == "MOVED" || code == "ASK" {
		c.nextFetch = time.Now().Add(time.Second)
	} else if err != nil {
		return fmt.Errorf("copy keys from the source, for which its user needs MULTI, EXEC, DUMP, PTTL, PEXPIRETIME, TIME, TYPE, ROLE and INFO: %w", err)
	}
	return nil
}

// writeDue writes the copies of an offset, and returns their keys.
func (c *copier) writeDue(ctx context.Context, offset int64) (written []Key, err error) {
	if c.pendingOf != c.historyID() { // the new master may have another stream at these offsets
		c.pending = nil
	}
	if !c.due(offset) {
		return nil, nil
	}
	loader := bulkload.New(ctx, c.target, c.load)
	for ; err == nil && c.due(offset); c.pending = c.pending[1:] {
		if k := c.pending[0]; k.offset == offset {
			if k.unsupported() { // the target may have an earlier value of another type
				c.skip(selection.Unsupported{DB: k.key.DB, Key: k.key.Name, Type: k.typeName})
				k.payload = nil
			}
			err = loader.AddPayload(k.key.DB, []byte(k.key.Name), k.payload, k.expiresAt)
			written = append(written, k.key)
		}
	}
	if err = cmp.Or(err, loader.Close()); err != nil {
		return nil, err
	}
	return written, nil
}

// readAll returns copies of the keys of one database. It does not dump a key that is skipped, which could be a large and busy vector set.
func (c *copier) readAll(ctx context.Context, keys []Key) ([]keyCopy, error) {
	if c.skip == nil {
		return c.read(ctx, keys, "DUMP")
	}
	typed, err := c.read(ctx, keys, "EXISTS")
	var skipped []keyCopy
	var rest []Key
	for _, k := range typed {
		if k.unsupported() {
			skipped = append(skipped, k)
		} else {
			rest = append(rest, k.key)
		}
	}
	if len(rest) == 0 {
		return skipped, err
	}
	dumped, err := c.read(ctx, rest, "DUMP")
	return append(skipped, dumped...), err
}

// read returns copies of the keys of one database. They have payloads only if verb is DUMP.
// Each key is read in a transaction with ROLE, which returns the source's offset. A Redis Cluster allows no transaction over several slots.
func (c *copier) read(ctx context.Context, keys []Key, verb string) ([]keyCopy, error) {
	expiry := "PEXPIRETIME"
	if c.beforeRedis7 {
		expiry = "PTTL"
	}
	pipeline := c.source.Client(keys[0].DB).Pipeline()
	info := pipeline.Info(ctx, "replication")
	replies := make([]*redis.Cmd, len(keys))
	for i, k := range keys {
		for _, command := range [][]any{{"MULTI"}, {verb, k.Name}, {expiry, k.Name}, {"TIME"}, {"ROLE"}} {
			pipeline.Do(ctx, command...)
		}
		if c.skip != nil {
			pipeline.Do(ctx, "TYPE", k.Name)
		}
		replies[i] = pipeline.Do(ctx, "EXEC")
	}
	if _, err := pipeline.Exec(ctx); err != nil {
		return nil, err
	}
	if !strings.Contains(info.Val(), "master_replid:"+c.pendingOf) {
		return nil, errNotNow
	}
	copies := make([]keyCopy, len(keys))
	for i, reply := range replies {
		copies[i].key = keys[i]
		parts, _ := reply.Slice()
		if err := copies[i].parse(parts, c.beforeRedis7); err != nil {
			return nil, err
		}
	}
	return copies, nil
}

// parse reads the replies to DUMP, PEXPIRETIME or PTTL, TIME, ROLE and maybe TYPE.
func (k *keyCopy) parse(replies []any, relative bool) error {
	for _, reply := range replies {
		if err, ok := reply.(error); ok && !errors.Is(err, redis.Nil) {
			return err
		}
	}
	if len(replies) == 5 {
		k.typeName, _ = replies[4].(string)
	} else if len(replies) != 4 {
		return errors.New("the source answers EXEC in an unknown form")
	}
	if payload, ok := replies[0].(string); ok {
		k.payload = []byte(payload)
	}
	if k.typeName != "" {
		k.typeName = cmp.Or(rdb.ForeignType(k.payload), k.typeName)
	}
	if ms, _ := replies[1].(int64); ms >= 0 {
		k.expiresAt = ms
		if now, _ := replies[2].([]any); relative && len(now) == 2 {
			seconds, _ := strconv.ParseInt(fmt.Sprint(now[0]), 10, 64)
			micros, _ := strconv.ParseInt(fmt.Sprint(now[1]), 10, 64)
			k.expiresAt += seconds*1000 + micros/1000
		}
	}
	switch role, _ := replies[3].([]any); len(role) {
	case 3: // master, offset, replicas
		k.offset, _ = role[1].(int64)
	case 5: // slave, host, port, state, offset
		k.offset, _ = role[4].(int64)
	default:
		return errors.New("the source answers ROLE in an unknown form")
	}
	if k.offset < 0 { // a replica that has lost its master
		return errNotNow
	}
	return nil
}

// Key is a key in a database of the source.
type Key struct {
	DB   int
	Name string
}

// staleKeys is a set of keys, in the order in which they became stale.
type staleKeys struct {
	order  list.List // of staleKey
	places map[Key]*list.Element
}

type staleKey struct {
	Key
	since int64 // the offset up to which the key was right
}

func (s *staleKeys) has(k Key) bool { return s.places[k] != nil }

func (s *staleKeys) add(k Key, since int64) {
	if s.places == nil {
		s.places = map[Key]*list.Element{}
	}
	if !s.has(k) {
		s.places[k] = s.order.PushBack(staleKey{k, since})
	}
}

func (s *staleKeys) remove(k Key) {
	if place := s.places[k]; place != nil {
		s.order.Remove(place)
		delete(s.places, k)
	}
}

func (s *staleKeys) len() int { return len(s.places) }

// oldest returns up to so many keys.
func (s *staleKeys) oldest(most int) []Key {
	var keys []Key
	for place := s.order.Front(); place != nil && len(keys) < most; place = place.Next() {
		keys = append(keys, place.Value.(staleKey).Key)
	}
	return keys
}

// settled returns the offset up to which all keys are right, given the offset of the replay.
func (s *staleKeys) settled(replayed int64) int64 {
	if first := s.order.Front(); first != nil {
		return first.Value.(staleKey).since
	}
	return replayed
}
