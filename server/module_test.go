package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/evict"
	"github.com/rondokv/rondo/resp/rdb"
)

const listedModules = `[{"name" "ReJSON" "ver" :80000 "path" "" "args" []} {"name" "bf" "ver" :80000 "path" "" "args" []}]`

// moduleKey has the commands that create and read the key k.
type moduleKey struct {
	typeName, category, event string
	create, read              []string
}

// moduleKeys returns a document with n members and a filter with n items.
func moduleKeys(n int) []moduleKey {
	var members, items []string
	for i := range n {
		members, items = append(members, fmt.Sprintf(`"m%d":{"b":1.0,"a":[1]}`, n-i)), append(items, fmt.Sprint("item", i))
	}
	return []moduleKey{
		{"ReJSON-RL", "json", "json.set", []string{"JSON.SET", "k", "$", "{" + strings.Join(members, ",") + "}"}, []string{"JSON.GET", "k"}},
		{"MBbloom--", "bloom", "bf.add", append([]string{"BF.MADD", "k"}, items...), append([]string{"BF.MEXISTS", "k"}, items...)},
	}
}

func TestModulesAreListed(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.do("HELLO", "3")
	c.want(listedModules, "MODULE", "LIST")
	filters := show(c.do("COMMAND", "LIST", "FILTERBY", "MODULE", "bf"))
	if !strings.Contains(filters, `"bf.add"`) || strings.Contains(filters, "json") {
		t.Errorf("the commands of bf: %s", filters)
	}
	if info := c.do("INFO", "modules").Str; !strings.Contains(info, "module:name=ReJSON,ver=80000,") {
		t.Errorf("INFO: %s", info)
	}
}

func TestCommandOfMissingModuleSaysSo(t *testing.T) {
	c := newRig(t).dialForward()
	for name, reason := range map[string]string{
		"FT.SEARCH": "(Rondo does not support search or indexes)", "ft._list": "(Rondo does not support search or indexes)",
		"TS.ADD": "(Rondo does not support time series)", "VADD": "(Rondo does not support vector sets)",
		"FT": "", "VADD.X": "", "JSON.NOTHING": "", "": "",
	} {
		c.want("-ERR unknown command '"+name+"', with args beginning with: 'k' "+reason, name, "k")
	}
	c.want("-ERR Unknown Redis command called from script (Rondo does not support cuckoo filters)", "EVAL", "return redis.pcall('CF.ADD', 'k', 1)", "0")
}

func TestModuleKeysAreDumpedScannedExpiredAndEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 3} {
			w := newTown(t, nodes, nodes)
			c := w.servers[0].dialForward()
			for _, k := range append(moduleKeys(2), moduleKeys(1200)...) {
				absent := show(c.do(k.read...))
				c.do(k.create...)
				c.want(k.typeName, "TYPE", "k")
				c.want(`["0" ["k"]]`, "SCAN", "0", "COUNT", "100000", "TYPE", k.typeName)
				value, payload := show(c.do(k.read...)), c.do("DUMP", "k").Str
				c.want(":1", "PEXPIRE", "k", "1")
				eventually(t, "the key has expired", func() bool { return c.do("EXISTS", "k").Int == 0 })
				c.want(absent, k.read...)
				c.want("OK", "RESTORE", "k", "0", payload)
				c.want(value, k.read...)
				c.want(":1", "EVAL", "redis.call('RESTORE', 'k', 0, ARGV[1], 'REPLACE') return redis.call('DUMP', 'k') == ARGV[1]", "1", "k", payload)
				c.want(value, k.read...)
				c.want(":1", "DEL", "k")
			}
			for _, k := range moduleKeys(1200) {
				c.do(k.create...)
				c.want("OK", "RENAME", "k", "{k}"+k.category)
			}
			for _, s := range w.servers {
				s.bind(evict.Limit{Bytes: 1000, Policy: "allkeys-lru", Samples: 5})
			}
			eventually(t, "both keys are evicted", func() bool { return show(c.do("EXISTS", "{k}json", "{k}bloom")) == ":0" })
		}
	})
}

func TestBadModulePayloadChangesNothing(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.want("OK", "SET", "k", "v")
	for want, v := range map[string]rdb.Value{
		"line 1 column 4": {Type: rdb.TypeJSON, String: []byte("[1 2]")},
		"128 levels":      {Type: rdb.TypeJSON, String: []byte(strings.Repeat("[", 200))},
		"unexpected end":  {Type: rdb.TypeJSON},
		"not a filter":    {Type: rdb.TypeBloom, String: []byte("bits")},
	} {
		got := show(c.do("RESTORE", "k", "0", string(v.AppendPayload(nil)), "REPLACE"))
		if !strings.HasPrefix(got, "-ERR Bad data format") || !strings.Contains(got, want) {
			t.Errorf("%s; want %s", got, want)
		}
	}
	c.want(`"v"`, "GET", "k")
}

func TestCategoriesAndEventsOfModules(t *testing.T) {
	for _, classes := range []string{"Kd", "KA"} {
		for _, k := range moduleKeys(1) {
			r := newRig(t, func(o *Options) { o.Settings.KeyEvents = classes })
			c, listener := r.dialForward(), r.dialForward()
			listener.do("PSUBSCRIBE", "__key*")
			c.do(k.create...)
			listener.nextEvents("__keyspace@0__:k " + k.event)
			c.want("OK", "ACL", "SETUSER", "u", "~*", "+@"+k.category, "-@write")
			for _, other := range moduleKeys(1) {
				may := func(words []string) bool {
					return show(c.do(append([]string{"ACL", "DRYRUN", "u"}, words...)...)) == "OK"
				}
				if may(other.create) || may(other.read) != (other.category == k.category) {
					t.Errorf("a reader of @%s has the wrong rights to %s", k.category, other.typeName)
				}
			}
		}
	}
}
