//go:build blackbox

package migrate

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/migrate/compare"
)

// same is the cause of a planted change that is no difference.
const same = compare.Cause(255)

// plant is a key that both sides get, and that one side then changes. The changes are scripts of batch.script.
type plant struct {
	name, kind     string
	source, target string
	cause          compare.Cause
	fieldTTLs      bool // the source needs them
	strict         bool // it is a difference only with Options.Strict
}

// key returns a name that is not safe to print.
func (p plant) key(large bool) string {
	return fmt.Sprintf("%s %s\x1b\xff large=%t", p.kind, p.name, large)
}

const (
	farAway = "4000000000000"
	claim   = "XCLAIM K g c 0 4-0 TIME 1000000 RETRYCOUNT 1 FORCE JUSTID"
)

func plants() []plant {
	all := []plant{
		{name: "type", kind: "list", target: "DEL K; SADD K a", cause: compare.Type},
		{name: "persists", kind: "string", source: "PEXPIREAT K " + farAway, cause: compare.Expiry},
		{name: "expires later", kind: "set", source: "PEXPIREAT K " + farAway, target: "PEXPIREAT K 4000000100000", cause: compare.Expiry},
		{name: "expires alike", kind: "zset", source: "PEXPIREAT K " + farAway, target: "PEXPIREAT K " + farAway, cause: same},
		{name: "longer", kind: "string", target: "APPEND K x", cause: compare.Value},
		{name: "last byte", kind: "string", source: "APPEND K x", target: "APPEND K y", cause: compare.Value},
		{name: "cached count", kind: "hll", source: "PFCOUNT K", cause: same},
		{name: "dense", kind: "hll", source: "PFDEBUG TODENSE K", cause: same},
		{name: "register", kind: "hll", target: "PFADD K other", cause: compare.Value},
		{name: "longer", kind: "list", target: "RPUSH K x", cause: compare.Value},
		{name: "order", kind: "list", source: "RPUSH K x y", target: "RPUSH K y x", cause: compare.Value},
		{name: "longer", kind: "set", target: "SADD K x", cause: compare.Value},
		{name: "member", kind: "set", source: "SADD K x", target: "SADD K y", cause: compare.Value},
		{name: "member", kind: "zset", source: "ZADD K inf x", target: "ZADD K inf y", cause: compare.Value},
		{name: "score", kind: "zset", source: "ZADD K 1e9 x", target: "ZADD K 1000000000.0000002 x", cause: compare.Value},
		{name: "extra field", kind: "hash", target: "HSET K x 1", cause: compare.Value},
		{name: "missing field", kind: "hash", source: "HSET K x 1", cause: compare.Value},
		{name: "value", kind: "hash", source: "HSET K x 1", target: "HSET K x 2", cause: compare.Value},
		{name: "field expires", kind: "hash", target: "HPEXPIREAT K " + farAway + " FIELDS 1 e3", cause: compare.Value},
		{name: "field persists", kind: "hash", source: "HPEXPIREAT K " + farAway + " FIELDS 1 e3", cause: compare.Value, fieldTTLs: true},
		{
			name: "field expires alike", kind: "hash", cause: same, fieldTTLs: true,
			source: "HPEXPIREAT K " + farAway + " FIELDS 1 e3", target: "HPEXPIREAT K " + farAway + " FIELDS 1 e3",
		},
		{name: "fields", kind: "stream", source: "XADD K 99999 a 1", target: "XADD K 99999 a 2", cause: compare.Value},
		{name: "trimmed", kind: "stream", target: "XTRIM K MINID 2", cause: compare.Value},
		{name: "last id", kind: "stream", target: "XSETID K 99999", cause: compare.Value},
		{name: "added", kind: "stream", source: "XSETID K 99999", target: "XSETID K 99999 ENTRIESADDED 99999", cause: compare.Value},
		{name: "group", kind: "stream", source: "XGROUP CREATE K h 0", cause: compare.Value},
		{name: "position", kind: "stream", target: "XGROUP SETID K g 5", cause: compare.Value},
		{name: "acknowledged", kind: "stream", target: "XACK K g 4-0", cause: compare.Value},
		{name: "owner", kind: "stream", target: strings.Replace(claim, " c ", " d ", 1), cause: compare.Value},
		{name: "deliveries", kind: "stream", target: strings.Replace(claim, "COUNT 1", "COUNT 2", 1), cause: compare.Value},
		{name: "delivery time", kind: "stream", target: strings.Replace(claim, "TIME 1", "TIME 2", 1), cause: compare.Value},
		{name: "consumer", kind: "stream", target: "XGROUP CREATECONSUMER K g e", cause: compare.Value},
		{name: "idle consumer", kind: "stream", source: "XREADGROUP GROUP g e STREAMS K 0", cause: compare.Value, strict: true},
		{name: "read again", kind: "stream", source: "XREADGROUP GROUP g c STREAMS K 0", cause: compare.Value, strict: true},
	}
	for _, kind := range []string{"string", "list", "set", "zset", "hash", "stream"} {
		all = append(all, plant{name: "equal", kind: kind, cause: same})
	}
	return append(all,
		plant{name: "missing", kind: "hash", target: "DEL K", cause: compare.Missing},
		plant{name: "extra", kind: "hash", source: "DEL K", cause: compare.Extra},
	)
}

// plantAll writes the plants to database 0 of both sides, and returns them by their keys. A large key has several pages.
func plantAll(source, target *site, sizes ...bool) map[string]plant {
	byKey, fieldTTLs := map[string]plant{}, source.hasFieldTTLs()
	for _, p := range plants() {
		if p.fieldTTLs && !fieldTTLs {
			continue
		}
		for _, large := range sizes {
			key := p.key(large)
			byKey[key] = p
			for s, change := range map[*site]string{source: p.source, target: p.target} {
				b := s.batch()
				build(b, key, p.kind, large)
				b.script(0, key, change)
				b.mustSend()
			}
		}
	}
	return byKey
}

func build(b *batch, key, kind string, large bool) {
	n, padding := 5, ""
	if large {
		n, padding = 45, strings.Repeat("x", 8000)
	}
	for i := 1; i <= n; i++ {
		name := fmt.Sprint("e", i)
		switch kind {
		case "string":
			b.on(0, "APPEND", key, name+padding)
		case "hll":
			b.on(0, "PFADD", key, name)
		case "list":
			b.on(0, "RPUSH", key, name+padding)
		case "set":
			b.on(0, "SADD", key, name+padding)
		case "zset":
			b.on(0, "ZADD", key, float64(i)/10, name+padding)
		case "hash":
			b.on(0, "HSET", key, name, name+padding)
		case "stream":
			b.on(0, "XADD", key, i, "f", name+padding)
		}
	}
	if kind == "stream" {
		b.script(0, key, "XGROUP CREATE K g 4; XGROUP CREATECONSUMER K g c; XGROUP CREATECONSUMER K g d;"+claim)
	}
}
