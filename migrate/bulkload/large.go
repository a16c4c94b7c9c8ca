package bulkload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
)

var errChanged = errors.New("the key changed on the target while its parts were written")

// largeKey writes the parts of one key. One goroutine at a time uses it.
type largeKey struct {
	name
	ctx       context.Context
	client    *endpoint.Client
	expiresAt int64
	tempDir   string
	toRondo   bool // the target is Rondo

	measure  string // the command that returns the key's length
	length   int64  // bytes, elements or entries that were written
	expiring int64  // of these, the fields that have an expiry
	begun    bool   // the target may have a part of the key
	witness  int64  // 1 + the offset of a string's first byte that is not zero; 0 until there is one
	spooled  *spooledStream
}

// measureOf returns the command that returns the length of a key.
func measureOf(t rdb.Type) string {
	return [...]string{
		rdb.TypeString: "STRLEN", rdb.TypeList: "LLEN", rdb.TypeSet: "SCARD", rdb.TypeSortedSet: "ZCARD", rdb.TypeHash: "HLEN", rdb.TypeStream: "XLEN",
		rdb.TypeJSON: "EXISTS", rdb.TypeBloom: "EXISTS",
	}[t]
}

func newLargeKey(l *Loader, first rdb.Record) *largeKey {
	return &largeKey{
		name: name{first.DB, first.Key}, ctx: l.ctx, client: l.target.Client(first.DB),
		expiresAt: first.ExpiresAt, tempDir: l.options.TempDir, measure: measureOf(first.Value.Type), toRondo: l.target.IsRondo(),
	}
}

func (k *largeKey) send(commands ...command) error { return send(k.ctx, k.client, commands) }

func (k *largeKey) add(r rdb.Record) error {
	if err := k.ctx.Err(); err != nil {
		return err
	}
	if r.First {
		if err := k.send(command{"DEL", k.key}); err != nil {
			return err
		}
		k.begun = true
	}
	if err := k.write(r.Value, r.Last); err != nil || !r.Last {
		return err
	}
	if err := k.checkLength(); err != nil {
		return err
	}
	if k.expiresAt != 0 {
		return k.send(command{"PEXPIREAT", k.key, k.expiresAt})
	}
	return nil
}

// abandon deletes what was written. It tries once and briefly, since the load has ended, and the next load replaces the key anyway.
func (k *largeKey) abandon() {
	const patience = 5 * time.Second
	if k.spooled.close(); k.begun {
		k.begun = false
		k.client.WithTimeout(patience).Del(context.WithoutCancel(k.ctx), string(k.key))
	}
}

func (k *largeKey) write(v *rdb.Value, last bool) error {
	switch v.Type {
	case rdb.TypeString:
		return k.writeString(v.String, last)
	case rdb.TypeList:
		return k.append(len(v.Elements), k.elements("RPUSH", v))
	case rdb.TypeJSON:
		k.length = 1
		return k.send(command{"JSON.SET", k.key, "$", v.String})
	case rdb.TypeStream:
		return k.writeStream(v.Stream, last)
	}
	k.length += int64(len(v.Elements))
	switch v.Type {
	case rdb.TypeSet:
		return k.send(k.elements("SADD", v))
	case rdb.TypeSortedSet:
		return k.send(k.elements("ZADD", v))
	}
	return k.send(append([]command{k.elements("HSET", v)}, k.fieldExpiries(v.Elements)...)...)
}

// writeString uses SETRANGE, which would fill an evicted key with zeros. So at the end an early byte that is not zero must still be there.
func (k *largeKey) writeString(part []byte, last bool) error {
	if i := slices.IndexFunc(part, func(b byte) bool { return b != 0 }); k.witness == 0 && i >= 0 {
		k.witness = k.length + int64(i) + 1
	}
	err := k.send(command{"SETRANGE", k.key, k.length, part})
	if k.length += int64(len(part)); err != nil || !last || k.witness == 0 {
		return err
	}
	return endpoint.Retry(k.ctx, func() error {
		b, err := k.client.GetRange(k.ctx, string(k.key), k.witness-1, k.witness-1).Result()
		if err == nil && b == "\x00" {
			return fmt.Errorf("%w: its first bytes are lost", errChanged)
		}
		return err
	})
}

func (k *largeKey) elements(verb string, v *rdb.Value) command {
	args := append(make(command, 0, 2+2*len(v.Elements)), verb, k.key)
	for _, e := range v.Elements {
		switch v.Type {
		case rdb.TypeList:
			args = append(args, e.Value)
		case rdb.TypeSet:
			args = append(args, e.Name)
		case rdb.TypeSortedSet:
			args = append(args, strconv.FormatFloat(e.Score, 'g', -1, 64), e.Name)
		default:
			args = append(args, e.Name, e.Value)
		}
	}
	return args
}

// fieldExpiries returns one command for each time at which fields expire.
func (k *largeKey) fieldExpiries(fields []rdb.Element) (commands []command) {
	byTime := map[int64]command{}
	for _, f := range fields {
		if f.ExpireAt != 0 {
			k.expiring++
			byTime[f.ExpireAt] = append(byTime[f.ExpireAt], f.Name)
		}
	}
	for at, names := range byTime {
		commands = append(commands, append(command{"HPEXPIREAT", k.key, at, "FIELDS", len(names)}, names...))
	}
	return commands
}

func (k *largeKey) checkLength() error {
	return endpoint.Retry(k.ctx, func() error {
		length, err := k.client.Do(k.ctx, k.measure, k.key).Int64()
		if err == nil && (length > k.length || length < k.length-k.expiring) {
			return k.wrongLength(length, k.length)
		}
		return err
	})
}

func (k *largeKey) wrongLength(got, want int64) error {
	return fmt.Errorf("%w: %s returned %d instead of %d", errChanged, k.measure, got, want)
}

// mostConflicts is how often a transaction may lose against the writes of another client.
const mostConflicts = 20

// append runs commands that make the key longer by n, exactly once. The length shows whether an earlier try has taken effect.
// If an earlier try is still on its way, WATCH lets only one of the two run.
func (k *largeKey) append(n int, commands ...command) error {
	want := k.length + int64(n)
	try := func(tx endpoint.Conn) error {
		length := redis.NewIntCmd(k.ctx, k.measure, k.key)
		switch err := tx.Process(k.ctx, length); {
		case err != nil || length.Val() == want:
			return err
		case length.Val() != k.length:
			return k.wrongLength(length.Val(), k.length)
		}
		return transact(k.ctx, tx, commands)
	}
	for range mostConflicts {
		err := endpoint.Retry(k.ctx, func() error { return k.client.Watch(k.ctx, try, string(k.key)) })
		if !errors.Is(err, redis.TxFailedErr) {
			k.length = want
			return err
		}
	}
	return errChanged
}

// transact runs commands in a MULTI. If the target has refused one, it returns that reason rather than EXECABORT.
func transact(ctx context.Context, tx endpoint.Conn, commands []command) error {
	p := tx.TxPipeline()
	for _, args := range commands {
		p.Do(ctx, args...)
	}
	replies, err := p.Exec(ctx)
	for _, reply := range replies {
		if reply.Err() != nil && endpoint.Code(reply.Err()) != "EXECABORT" {
			return reply.Err()
		}
	}
	return err
}

// The range of Rondo's proto-max-bulk-len, whose default is lower than Redis's.
const leastBulkLimit, greatestBulkLimit = 1 << 20, 512 << 20

// fits reports whether the target takes a string or an argument of n bytes, and ends the load if it does not. A longer argument would only
// close the connection, which looks like a fault of the network.
func (l *Loader) fits(key name, n int) bool {
	if n <= leastBulkLimit {
		return true
	}
	const setting = "proto-max-bulk-len"
	if n > greatestBulkLimit {
		l.fail(fmt.Errorf("%s: a string or an element has over 512 MB, which Rondo cannot store\nsplit or delete it on the source, and import again", key))
	} else if n > l.bulkLimit {
		// If the target does not answer this, it checks the length itself.
		limit, err := strconv.Atoi(l.target.Client(0).ConfigGet(l.ctx, setting).Val()[setting])
		if l.bulkLimit = limit; err == nil && n > limit {
			l.fail(fmt.Errorf("%s: a string or an element is longer than the target's %s of %d bytes\nrun CONFIG SET %s 512mb on the target, and import again",
				key, setting, limit, setting))
		}
	}
	return l.err() == nil
}

// longestElement returns the length of the longest name or value in a part of a collection.
func longestElement(v *rdb.Value) (n int) {
	for _, e := range v.Elements {
		n = max(n, len(e.Name), len(e.Value))
	}
	if v.Stream != nil {
		for _, e := range v.Stream.Entries {
			for _, f := range e.Fields {
				n = max(n, len(f))
			}
		}
	}
	return n
}

// disputedLen is the length of a stream's field that Redis 7.0 and later servers encode differently. They accept the other encoding, and
// fail when they read the entry.
const disputedLen = 16378

// portable reports whether Redis and Valkey read the payload of a whole value alike. Other values reach them as ordinary commands.
func portable(v *rdb.Value) bool {
	if v.Type == rdb.TypeJSON { // a server without the type would only call the payload malformed
		return false
	}
	if v.Stream == nil {
		return !slices.ContainsFunc(v.Elements, func(e rdb.Element) bool { return e.ExpireAt != 0 })
	}
	return !slices.ContainsFunc(v.Stream.Entries, func(e rdb.Entry) bool {
		return slices.ContainsFunc(e.Fields, func(field []byte) bool { return len(field) == disputedLen })
	})
}

// asPart gives a whole value the form of a part, in which the consumers of a stream list their pending entries.
func asPart(r rdb.Record) rdb.Record {
	if r.Value.Stream == nil {
		return r
	}
	for _, g := range r.Value.Stream.Groups {
		for _, p := range g.Pending {
			g.Consumers[p.Consumer].Owned = append(g.Consumers[p.Consumer].Owned, p.ID)
		}
	}
	return r
}
