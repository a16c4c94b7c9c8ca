package bulkload

import (
	"cmp"
	"encoding/binary"
	"errors"
	"hash/maphash"
	"math"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp/rdb"
)

// keptKey is a key that was not written, because the target has it.
type keptKey struct {
	key       []byte
	expiresAt int64
	value     *digest
}

// keep counts keys that the target has already, and reports those with another value or expiry. It reads a value only if its length and
// expiry are equal, so that a small key never fetches a large key.
func (l *Loader) keep(db int, keys []keptKey) error {
	l.kept.Add(int64(len(keys)))
	var commands []command
	for _, k := range keys {
		commands = append(commands, command{measureOf(k.value.kind), k.key}, command{"PEXPIRETIME", k.key})
	}
	replies, err := l.ask(db, commands)
	if err != nil {
		return err
	}
	var alike []keptKey
	commands = nil
	for i, k := range keys {
		length, expiry := replies[2*i], replies[2*i+1]
		if length.Val() == k.value.length && sameExpiry(k.expiresAt, expiry) {
			alike = append(alike, k)
			commands = append(commands, command{"DUMP", k.key})
		} else {
			l.judge(name{db, k.key}, k.expiresAt, false, cmp.Or(length.Err(), expiry.Err()))
		}
	}
	if replies, err = l.ask(db, commands); err != nil {
		return err
	}
	for i, k := range alike {
		theirs := newDigest(l.seed)
		payload, err := replies[i].Text()
		if err == nil {
			err = theirs.addPayload([]byte(payload))
		}
		l.judge(name{db, k.key}, k.expiresAt, theirs.sum() == k.value.sum(), err)
	}
	return nil
}

// ask runs read commands as one pipeline. A command that the target refuses has that error in its reply.
func (l *Loader) ask(db int, commands []command) (replies []*redis.Cmd, err error) {
	err = endpoint.Retry(l.ctx, func() error {
		p := l.target.Client(db).Pipeline()
		replies = replies[:0]
		for _, args := range commands {
			replies = append(replies, p.Do(l.ctx, args...))
		}
		endpoint.Exec(l.ctx, p)
		for _, reply := range replies {
			if err := confirmed(reply); err != nil && !errors.Is(err, redis.Nil) && !endpoint.Refused(err) {
				return err
			}
		}
		return nil
	})
	return replies, err
}

// sameExpiry compares an expiry with the reply to PEXPIRETIME.
func sameExpiry(expiresAt int64, reply *redis.Cmd) bool {
	const never = -1
	return reply.Val() == cmp.Or(expiresAt, never)
}

// judge reports a kept key, unless the target is known to have the same data. err is the error of reading the target's key.
func (l *Loader) judge(key name, expiresAt int64, same bool, err error) {
	switch {
	case expiresAt != 0 && expiresAt <= time.Now().UnixMilli(): // there is nothing to load any more
	case endpoint.Code(err) == endpoint.SiblingsCode:
		l.differs(key, "exists with several values")
	case err != nil && !errors.Is(err, redis.Nil) && endpoint.Code(err) != "WRONGTYPE":
		l.differs(key, "exists, and cannot be compared: "+err.Error())
	case err != nil || !same:
		l.differs(key, "exists with another value or TTL")
	}
}

func (l *Loader) differs(key name, how string) {
	l.differing.Add(1)
	if l.options.Differs != nil {
		l.options.Differs(key.String() + " " + how)
	}
}

// digest sums up a value, however it is divided into parts. It leaves out the times and counts of a stream's deliveries, and the consumers
// without pending entries.
type digest struct {
	kind   rdb.Type
	length int64 // as measureOf(kind) returns it

	ordered   maphash.Hash // of the bytes of a string, and the items of a list or a stream
	unordered uint64       // the sum of the hashes of all other items
	lastID    rdb.ID
	group     []byte // the name of the last group, which the next part may repeat; nil before the first group
}

func newDigest(seed maphash.Seed) *digest {
	d := new(digest)
	d.ordered.SetSeed(seed)
	return d
}

func (d *digest) sum() uint64 {
	return d.ordered.Sum64() + d.unordered + d.hash(idBytes(d.lastID), []byte{byte(d.kind)})
}

func (d *digest) addPayload(payload []byte) error {
	for r, err := range rdb.Parts(payload) {
		if err != nil {
			return err
		}
		if r.Kind == rdb.KindKey {
			d.add(r.Value)
		}
	}
	return nil
}

func (d *digest) add(part *rdb.Value) {
	d.kind = part.Type
	_, _ = d.ordered.Write(part.String) // it never fails
	switch part.Type {
	case rdb.TypeString:
		d.length += int64(len(part.String))
	case rdb.TypeJSON, rdb.TypeBloom:
		d.length = 1
	case rdb.TypeStream:
		d.addStream(part.Stream)
	}
	for _, e := range part.Elements {
		d.length++
		sum := d.hash(e.Name, e.Value, numberBytes(math.Float64bits(e.Score)), numberBytes(uint64(e.ExpireAt)))
		if part.Type == rdb.TypeList {
			maphash.WriteComparable(&d.ordered, sum)
		} else {
			d.unordered += sum
		}
	}
}

func (d *digest) addStream(part *rdb.Stream) {
	d.length += int64(len(part.Entries))
	d.lastID = part.LastID
	for _, e := range part.Entries {
		maphash.WriteComparable(&d.ordered, e.ID)
		maphash.WriteComparable(&d.ordered, d.hash(e.Fields...))
	}
	for _, g := range part.Groups {
		if d.group == nil || string(d.group) != string(g.Name) {
			d.group = append([]byte{}, g.Name...)
			d.unordered += d.hash(g.Name, idBytes(g.LastID))
		}
		for _, p := range g.Pending {
			if p.Consumer != rdb.Nobody {
				d.unordered += d.hash(g.Name, g.Consumers[p.Consumer].Name, idBytes(p.ID))
			}
		}
		for _, c := range g.Consumers {
			for _, id := range c.Owned {
				d.unordered += d.hash(g.Name, c.Name, idBytes(id))
			}
		}
	}
}

// hash returns the hash of one item.
func (d *digest) hash(fields ...[]byte) uint64 {
	var h maphash.Hash
	h.SetSeed(d.ordered.Seed())
	for _, field := range fields {
		maphash.WriteComparable(&h, len(field))
		_, _ = h.Write(field) // it never fails
	}
	return h.Sum64()
}

func numberBytes(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

func idBytes(id rdb.ID) []byte { return binary.BigEndian.AppendUint64(numberBytes(id.Ms), id.Seq) }
