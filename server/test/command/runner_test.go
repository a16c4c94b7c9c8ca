package command_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/servertest"
)

// fillCollections makes a collection of each type, with n elements. Element i is named e<i> with six digits; its value and its score are i.
func fillCollections(c *servertest.Client, name string, n int) {
	c.T.Helper()
	for from := 0; from < n; from += 1000 {
		h, s, z, l := keyed("HSET H", name), keyed("SADD S", name), keyed("ZADD Z", name), keyed("RPUSH L", name)
		for i := from; i < min(from+1000, n); i++ {
			e, v := fmt.Sprintf("e%06d", i), strconv.Itoa(i)
			h, s, z, l = append(h, e, v), append(s, e), append(z, v, e), append(l, v)
		}
		for _, args := range [][]string{h, s, z, l} {
			if v := c.Do(args...); v.IsError() {
				c.T.Fatal(v.Str)
			}
		}
	}
}

// keyed returns the arguments of a line, for the collections of one name. H, S, Z, L and X are the collections, and T is another key.
func keyed(line, name string) []string {
	args := strings.Fields(line)
	for i, a := range args {
		if len(a) == 1 && strings.Contains("HSZLXT", a) {
			args[i] = "{c}" + a + name
		}
	}
	return args
}

func inScript(c *servertest.Client, commands ...[]string) []resp.Value {
	return inScriptOn(c, []string{"{c}"}, commands)
}

// inTwoSlots runs a script on two slots, which a cluster commits in two phases.
func inTwoSlots(c *servertest.Client, commands ...[]string) []resp.Value {
	return inScriptOn(c, []string{"{c}", "{d}"}, append([][]string{{"SET", "{d}", "v"}}, commands...))[1:]
}

func inScriptOn(c *servertest.Client, keys []string, commands [][]string) []resp.Value {
	const source = `local replies, at = {}, 1
		while at <= #ARGV do
			local n = tonumber(ARGV[at])
			replies[#replies+1], at = redis.pcall(unpack(ARGV, at+1, at+n)), at+n+1
		end
		return replies`
	eval := append([]string{"EVAL", source, strconv.Itoa(len(keys))}, keys...)
	for _, args := range commands {
		eval = append(append(eval, strconv.Itoa(len(args))), args...)
	}
	return servertest.RepliesOf(c, c.Do(eval...), len(commands))
}

// dialFor returns clients of the primary of the collections, and of a node that is no replica; nil if all nodes are replicas.
func dialFor(w *servertest.Cluster, key string) (primary, other *servertest.Client) {
	list := w.PreferenceList(key)
	for i, r := range w.Servers {
		switch slices.Index(list, ring.NodeID(i+1)) {
		case 0:
			primary = r.DialForward()
		case -1:
			other = r.DialForward()
		}
	}
	return primary, other
}
