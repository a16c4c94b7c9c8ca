package command

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

func (hashType) commands(l Limits) []Command {
	const hash = object.TypeHash
	return []Command{
		{Name: "hget", Parse: readingOne(hash, elementValue), Hits: HitSeen},
		{Name: "hmget", Parse: readingEach(hash, elementValue), Hits: HitSeen},
		{Name: "hexists", Parse: readingOne(hash, elementExists), Hits: HitSeen},
		{Name: "hstrlen", Parse: readingOne(hash, elementLen), Hits: HitSeen},
		{Name: "hlen", Parse: counting(hash), Hits: HitSeen},
		{Name: "hgetall", Parse: showing(hash, Show{As: resp.KindMap, Names: true, Values: true}), Hits: HitSeen},
		{Name: "hkeys", Parse: showing(hash, Show{As: resp.KindArray, Names: true}), Hits: HitSeen},
		{Name: "hvals", Parse: showing(hash, Show{As: resp.KindArray, Values: true}), Hits: HitSeen},
		{Name: "hrandfield", Parse: parseRandomField, Hits: HitSeen},
		{Name: "hscan", Parse: scanning(l, hash), Hits: HitSeen},

		{Name: "hset", Parse: hashSetting("hset", writeElements)},
		{Name: "hmset", Parse: hashSetting("hmset", evalHMSet), notify: notifyAs("hset")},
		{Name: "hsetnx", Parse: hashSetting("hsetnx", evalHSetNX), notify: notifyAs("hset")},
		{Name: "hdel", Parse: naming(hash, removeElements)},
		{Name: "hincrby", Parse: parseHIncrBy},
		{Name: "hincrbyfloat", Parse: parseHIncrByFloat},

		{Name: "hexpire", Parse: expiringFields("hexpire", afterSeconds), notify: notifyFields("")},
		{Name: "hpexpire", Parse: expiringFields("hpexpire", afterMillis), notify: notifyFields("")},
		{Name: "hexpireat", Parse: expiringFields("hexpireat", atSeconds), notify: notifyFields("")},
		{Name: "hpexpireat", Parse: expiringFields("hpexpireat", atMillis), notify: notifyFields("")},
		{Name: "httl", Parse: ofFields(fieldTimeLeft(afterSeconds)), Hits: HitSeen},
		{Name: "hpttl", Parse: ofFields(fieldTimeLeft(afterMillis)), Hits: HitSeen},
		{Name: "hexpiretime", Parse: ofFields(fieldTimeLeft(atSeconds)), Hits: HitSeen},
		{Name: "hpexpiretime", Parse: ofFields(fieldTimeLeft(atMillis)), Hits: HitSeen},
		{Name: "hpersist", Parse: ofFields(persistField)},
		{Name: "hgetdel", Parse: withFields(evalHGetDel), notify: notifyAs("hdel")},
		{Name: "hgetex", Parse: parseHGetEx, notify: notifyFields("")},
		{Name: "hsetex", Parse: parseHSetEx, notify: notifyFields("hset")},
	}
}

type hashType struct{}

func (hashType) arrange([]element) {}

func (hashType) encoding(k *object.KeyState, all []element) string {
	switch {
	case all == nil:
		return "hashtable"
	case expiresPartly(k):
		return "listpackex"
	}
	return "listpack"
}

func (hashType) scanned(dst []resp.Value, value []byte, _ bool) []resp.Value {
	return append(dst, resp.Bulk(value))
}

// expiresPartly reports whether a field of a hash expires.
func expiresPartly(k *object.KeyState) bool {
	return slices.ContainsFunc(k.Elements, func(e object.ElementState) bool {
		_, at, _ := k.Shown(&e)
		return at != 0
	})
}

func (hashType) payload() payloadCodec {
	export := func(name, value []byte, at int64) rdb.Element {
		return rdb.Element{Name: name, Value: value, ExpireAt: at}
	}
	return elementCodec(rdb.TypeHash, export, func(_ *object.Input, m *object.Mutation, _ int, e *rdb.Element) {
		m.SetElementUntil(0, object.Field(e.Name), e.Value, min(e.ExpireAt, object.MaxMillis))
	})
}

func (hashType) excerpt(n int) Excerpt {
	return Excerpt{Length: "HLEN", Command: "HSCAN", Args: []string{"0", "COUNT", strconv.Itoa(n)}, Scans: true, Columns: []string{"Field", "Value"}}
}
