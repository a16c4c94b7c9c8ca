package compare

import (
	"bytes"
	"context"
	"fmt"
	"hash/maphash"
	"time"

	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/migrate/selection"
	"github.com/rondokv/rondo/resp/rdb"
)

const (
	smallBytes   = 256 << 10 // a larger key is read by pages
	decodedBytes = 16 << 20  // of a small key, whose size was only an estimate
	// marginMs covers the clocks of a cluster's nodes, of which only one was read.
	marginMs = 1000
)

// side is one database of one server.
type side struct {
	*fetch.Server
	name          string
	db            int
	lacksDatabase bool // as a Redis Cluster lacks all but the first
}

func (s side) blame(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", s.name, err)
}

func (s side) sizes(ctx context.Context, keys []string) ([]int64, error) {
	if s.lacksDatabase {
		return make([]int64, len(keys)), nil
	}
	sizes, err := s.Sizes(ctx, s.db, keys)
	return sizes, s.blame(err)
}

func (s side) expiries(ctx context.Context, keys []string) ([]fetch.Key, error) {
	if s.lacksDatabase {
		return make([]fetch.Key, len(keys)), nil
	}
	found, err := s.Expiries(ctx, s.db, keys)
	return found, s.blame(err)
}

// pair compares keys of one database. Its methods may be called concurrently.
type pair struct {
	sides  [2]side // the source and the target
	db     int     // of the source
	strict bool
	seed   maphash.Seed
	sample *plainSample

	skipUnsupported bool
	route           selection.Route
}

// rules returns the rules for values that have just been read.
func (p *pair) rules() rules {
	a, b := p.sides[0].Now(), p.sides[1].Now()
	return rules{horizon: max(a, b) + marginMs, skewMs: max(a-b, b-a) + marginMs, strict: p.strict}
}

// extras finds the keys of the target that the source lacks.
func (p *pair) extras(ctx context.Context, keys []string) (page, error) {
	atSource, err := p.sides[0].expiries(ctx, keys)
	if err != nil {
		return page{}, err
	}
	var lacking []string
	for i, k := range atSource {
		if !k.Exists {
			lacking = append(lacking, keys[i])
		}
	}
	found, err := p.compare(ctx, lacking)
	return page{differences: found.differences}, err
}

// compare compares keys, which need not exist.
func (p *pair) compare(ctx context.Context, keys []string) (page, error) {
	keys, skipped, err := p.setAside(ctx, keys)
	if err != nil {
		return page{}, err
	}
	var sizes [2][]int64
	for i, s := range p.sides {
		var err error
		if sizes[i], err = s.sizes(ctx, keys); err != nil {
			return page{}, err
		}
	}
	out := page{keys: len(keys), skipped: skipped}
	var small []smallKey
	var smallSizes []int64
	for i, key := range keys {
		exists := [2]bool{sizes[0][i] > 0, sizes[1][i] > 0}
		size := max(sizes[0][i], sizes[1][i])
		if size <= smallBytes && p.sides[0].NoDump == nil && p.sides[1].NoDump == nil {
			small, smallSizes = append(small, smallKey{key, exists}), append(smallSizes, size)
		} else if err := p.byPages(ctx, key, size, &out); err != nil {
			return page{}, err
		}
	}
	for from, to := range fetch.Batches(smallSizes) {
		if err := p.byDump(ctx, small[from:to], &out); err != nil {
			return page{}, err
		}
	}
	return out, nil
}

type smallKey struct {
	name   string
	exists [2]bool
}

func (p *pair) byDump(ctx context.Context, keys []smallKey, out *page) error {
	var dumps [2][]fetch.Key
	for i, s := range p.sides {
		names := make([]string, 0, len(keys))
		for _, key := range keys {
			if key.exists[i] {
				names = append(names, key.name)
			}
		}
		var err error
		if dumps[i], err = s.Dump(ctx, s.db, names); err != nil {
			return s.blame(err)
		}
	}
	r := p.rules()
	for _, key := range keys {
		var k [2]fetch.Key
		for i := range k {
			if key.exists[i] {
				k[i], dumps[i] = dumps[i][0], dumps[i][1:]
			}
		}
		cause, detail, decoded := r.dumped(k[0], k[1])
		var err error
		switch {
		case !decoded:
			err = p.byPages(ctx, key.name, smallBytes, out)
		case detail != "":
			out.differences = append(out.differences, Difference{p.db, key.name, cause, detail, maphash.Bytes(p.seed, k[0].Payload)})
		default:
			err = p.confirm(ctx, key.name, k[0].Payload, out)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// rules say which differences count.
type rules struct {
	horizon int64 // a key or field that expires until then may be gone at either side
	skewMs  int64 // between the servers' clocks, at most
	strict  bool
}

func (r rules) expired(at int64) bool { return at != 0 && at <= r.horizon }

func (r rules) gone(k fetch.Key) bool { return !k.Exists || r.expired(k.Expiry.At-k.Expiry.Slack) }

// presence compares all of two keys but their values. done says that the values do not matter.
func (r rules) presence(a, b fetch.Key) (cause Cause, detail string, done bool) {
	switch {
	case r.gone(a) && r.gone(b):
		return 0, "", true
	case !b.Exists:
		return Missing, only("the key", true), true
	case !a.Exists:
		return Extra, only("the key", false), true
	case !a.Expiry.Near(b.Expiry):
		return Expiry, contrastExpiry("the expiry time", a.Expiry, b.Expiry), false
	}
	return 0, "", false
}

func contrastExpiry(subject string, a, b fetch.Moment) string {
	show := func(m fetch.Moment) string {
		switch {
		case m.At == 0:
			return "never"
		case m.Slack > 0: // without seconds, or the next comparison would take the key for changed
			return "about " + time.UnixMilli(m.At).UTC().Format("2006-01-02T15:04Z")
		}
		return time.UnixMilli(m.At).UTC().Format("2006-01-02T15:04:05.000Z")
	}
	return contrast(subject, show(a), show(b))
}

// dumped compares two keys with payloads. The detail is "" if they are equal.
func (r rules) dumped(a, b fetch.Key) (cause Cause, detail string, decoded bool) {
	const footerLen = 10 // the server's version and the checksum
	body := func(k fetch.Key) []byte { return k.Payload[:max(len(k.Payload)-footerLen, 0)] }
	if a.NoDump != nil || b.NoDump != nil {
		return 0, "", false
	}
	cause, detail, done := r.presence(a, b)
	if done && detail == "" || bytes.Equal(body(a), body(b)) {
		return cause, detail, true
	}
	var values [2]*rdb.Value
	for i, k := range []*fetch.Key{&a, &b} {
		if !k.Exists {
			continue
		}
		var err error
		if values[i], err = rdb.Decode(k.Payload, decodedBytes); err != nil {
			return 0, "", false
		}
		if r.lapses(values[i]) {
			k.Expiry = fetch.Moment{At: r.horizon}
		}
	}
	if r.gone(a) && r.gone(b) {
		return 0, "", true
	}
	if done {
		return cause, detail, true
	}
	if x, y := values[0].Type, values[1].Type; x != y {
		return Type, contrast("the type", typeName(x), typeName(y)), true
	}
	if found := r.values(values[0], values[1], hasCounters(a.Payload) && hasCounters(b.Payload)); found != "" {
		return Value, found, true
	}
	return cause, detail, true
}
