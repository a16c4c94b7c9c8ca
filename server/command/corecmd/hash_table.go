package corecmd

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

func (hashType) Commands(l command.Limits) []command.Command {
	const hash = object.TypeHash
	return []command.Command{
		{Name: "hget", Parse: readingOne(hash, elementValue), Hits: command.HitSeen},
		{Name: "hmget", Parse: readingEach(hash, elementValue), Hits: command.HitSeen},
		{Name: "hexists", Parse: readingOne(hash, elementExists), Hits: command.HitSeen},
		{Name: "hstrlen", Parse: readingOne(hash, elementLen), Hits: command.HitSeen},
		{Name: "hlen", Parse: counting(hash), Hits: command.HitSeen},
		{Name: "hgetall", Parse: showing(hash, command.Show{As: resp.KindMap, Names: true, Values: true}), Hits: command.HitSeen},
		{Name: "hkeys", Parse: showing(hash, command.Show{As: resp.KindArray, Names: true}), Hits: command.HitSeen},
		{Name: "hvals", Parse: showing(hash, command.Show{As: resp.KindArray, Values: true}), Hits: command.HitSeen},
		{Name: "hrandfield", Parse: parseRandomField, Hits: command.HitSeen},
		{Name: "hscan", Parse: scanning(l, hash), Hits: command.HitSeen},

		{Name: "hset", Parse: hashSetting("hset", writeElements)},
		{Name: "hmset", Parse: hashSetting("hmset", evalHMSet), Notify: command.NotifyAs("hset")},
		{Name: "hsetnx", Parse: hashSetting("hsetnx", evalHSetNX), Notify: command.NotifyAs("hset")},
		{Name: "hdel", Parse: naming(hash, removeElements)},
		{Name: "hincrby", Parse: parseHIncrBy},
		{Name: "hincrbyfloat", Parse: parseHIncrByFloat},

		{Name: "hexpire", Parse: expiringFields("hexpire", command.AfterSeconds), Notify: notifyFields("")},
		{Name: "hpexpire", Parse: expiringFields("hpexpire", command.AfterMillis), Notify: notifyFields("")},
		{Name: "hexpireat", Parse: expiringFields("hexpireat", command.AtSeconds), Notify: notifyFields("")},
		{Name: "hpexpireat", Parse: expiringFields("hpexpireat", command.AtMillis), Notify: notifyFields("")},
		{Name: "httl", Parse: ofFields(fieldTimeLeft(command.AfterSeconds)), Hits: command.HitSeen},
		{Name: "hpttl", Parse: ofFields(fieldTimeLeft(command.AfterMillis)), Hits: command.HitSeen},
		{Name: "hexpiretime", Parse: ofFields(fieldTimeLeft(command.AtSeconds)), Hits: command.HitSeen},
		{Name: "hpexpiretime", Parse: ofFields(fieldTimeLeft(command.AtMillis)), Hits: command.HitSeen},
		{Name: "hpersist", Parse: ofFields(persistField)},
		{Name: "hgetdel", Parse: withFields(evalHGetDel), Notify: command.NotifyAs("hdel")},
		{Name: "hgetex", Parse: parseHGetEx, Notify: notifyFields("")},
		{Name: "hsetex", Parse: parseHSetEx, Notify: notifyFields("hset")},
	}
}

type hashType struct{}

func (hashType) Arrange([]command.Element) {}

func (hashType) Encoding(k *object.KeyState, all []command.Element) string {
	switch {
	case all == nil:
		return "hashtable"
	case expiresPartly(k):
		return "listpackex"
	}
	return "listpack"
}

func (hashType) Scanned(dst []resp.Value, value []byte, _ bool) []resp.Value {
	return append(dst, resp.Bulk(value))
}

// expiresPartly reports whether a field of a hash expires.
func expiresPartly(k *object.KeyState) bool {
	return slices.ContainsFunc(k.Elements, func(e object.ElementState) bool {
		_, at, _ := k.Shown(&e)
		return at != 0
	})
}

func (hashType) Payload() command.PayloadCodec {
	export := func(name, value []byte, at int64) rdb.Element {
		return rdb.Element{Name: name, Value: value, ExpireAt: at}
	}
	return command.ElementCodec(rdb.TypeHash, export, func(_ *object.Input, m *object.Mutation, _ int, e *rdb.Element) {
		m.SetElementUntil(0, object.Field(e.Name), e.Value, min(e.ExpireAt, object.MaxMillis))
	})
}

func (hashType) Excerpt(n int) command.Excerpt {
	return command.Excerpt{Length: "HLEN", Command: "HSCAN", Args: []string{"0", "COUNT", strconv.Itoa(n)}, Scans: true, Columns: []string{"Field", "Value"}}
}
