package command_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/keyspace/evict"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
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
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Do("HELLO", "3")
	c.Want(listedModules, "MODULE", "LIST")
	filters := servertest.Show(c.Do("COMMAND", "LIST", "FILTERBY", "MODULE", "bf"))
	if !strings.Contains(filters, `"bf.add"`) || strings.Contains(filters, "json") {
		t.Errorf("the commands of bf: %s", filters)
	}
	if info := c.Do("INFO", "modules").Str; !strings.Contains(info, "module:name=ReJSON,ver=80000,") {
		t.Errorf("INFO: %s", info)
	}
}

func TestCommandOfMissingModuleSaysSo(t *testing.T) {
	c := servertest.NewServer(t).DialForward()
	for name, reason := range map[string]string{
		"TS.ADD": "(Rondo does not support time series; use a stream or a sorted set)",
		"ts.get": "(Rondo does not support time series; use a stream or a sorted set)",
		"VADD":   "(Rondo does not support vector sets; keep these keys on a Redis server)",
		"FT":     "", "VADD.X": "", "JSON.NOTHING": "", "": "",
	} {
		c.Want("-ERR unknown command '"+name+"', with args beginning with: 'k' "+reason, name, "k")
	}
	c.Want("-ERR Unknown Redis command called from script (Rondo does not support cuckoo filters; use BF.ADD, or a set if you delete items)", "EVAL", "return redis.pcall('CF.ADD', 'k', 1)", "0")
}

func TestModuleKeysAreDumpedScannedExpiredAndEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, nodes := range []int{1, 3} {
			w := servertest.NewCluster(t, nodes, nodes)
			c := w.Servers[0].DialForward()
			for _, k := range append(moduleKeys(2), moduleKeys(1200)...) {
				absent := servertest.Show(c.Do(k.read...))
				c.Do(k.create...)
				c.Want(k.typeName, "TYPE", "k")
				c.Want(`["0" ["k"]]`, "SCAN", "0", "COUNT", "100000", "TYPE", k.typeName)
				value, payload := servertest.Show(c.Do(k.read...)), c.Do("DUMP", "k").Str
				c.Want(":1", "PEXPIRE", "k", "1")
				servertest.Eventually(t, "the key has expired", func() bool { return c.Do("EXISTS", "k").Int == 0 })
				c.Want(absent, k.read...)
				c.Want("OK", "RESTORE", "k", "0", payload)
				c.Want(value, k.read...)
				c.Want(":1", "EVAL", "redis.call('RESTORE', 'k', 0, ARGV[1], 'REPLACE') return redis.call('DUMP', 'k') == ARGV[1]", "1", "k", payload)
				c.Want(value, k.read...)
				c.Want(":1", "DEL", "k")
			}
			for _, k := range moduleKeys(1200) {
				c.Do(k.create...)
				c.Want("OK", "RENAME", "k", "{k}"+k.category)
			}
			for _, s := range w.Servers {
				s.SetMaxMemory(evict.Limit{Bytes: 1000, Policy: "allkeys-lru", Samples: 5})
			}
			servertest.Eventually(t, "both keys are evicted", func() bool { return servertest.Show(c.Do("EXISTS", "{k}json", "{k}bloom")) == ":0" })
		}
	})
}

func TestBadModulePayloadChangesNothing(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "SET", "k", "v")
	for want, v := range map[string]rdb.Value{
		"line 1 column 4": {Type: rdb.TypeJSON, String: []byte("[1 2]")},
		"128 levels":      {Type: rdb.TypeJSON, String: []byte(strings.Repeat("[", 200))},
		"unexpected end":  {Type: rdb.TypeJSON},
		"not a filter":    {Type: rdb.TypeBloom, String: []byte("bits")},
	} {
		got := servertest.Show(c.Do("RESTORE", "k", "0", string(v.AppendPayload(nil)), "REPLACE"))
		if !strings.HasPrefix(got, "-ERR Bad data format") || !strings.Contains(got, want) {
			t.Errorf("%s; want %s", got, want)
		}
	}
	c.Want(`"v"`, "GET", "k")
}

func TestCategoriesAndEventsOfModules(t *testing.T) {
	for _, classes := range []string{"Kd", "KA"} {
		for _, k := range moduleKeys(1) {
			r := servertest.NewServer(t, func(o *server.Options) { o.Settings.KeyEvents = classes })
			c, listener := r.DialForward(), r.DialForward()
			listener.Do("PSUBSCRIBE", "__key*")
			c.Do(k.create...)
			listener.NextEvents("__keyspace@0__:k " + k.event)
			c.Want("OK", "ACL", "SETUSER", "u", "~*", "+@"+k.category, "-@write")
			for _, other := range moduleKeys(1) {
				may := func(words []string) bool {
					return servertest.Show(c.Do(append([]string{"ACL", "DRYRUN", "u"}, words...)...)) == "OK"
				}
				if may(other.create) || may(other.read) != (other.category == k.category) {
					t.Errorf("a reader of @%s has the wrong rights to %s", k.category, other.typeName)
				}
			}
		}
	}
}
