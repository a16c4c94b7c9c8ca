package script_test

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// callWithKey runs the command in ARGV while the script's key is locked.
const callWithKey = "redis.call('incr', KEYS[1]) return redis.pcall(unpack(ARGV))"

func inScript(words ...string) []string {
	return append([]string{"EVAL", callWithKey, "1", "k"}, words...)
}

func TestScriptsAskAboutTheServer(t *testing.T) {
	standaloneAndInCluster(t, func(_ *testing.T, r *servertest.Server) {
		c := r.DialForward()
		c.Want(`["lpos" :-3 nil]`, "EVAL", "local r = redis.call('command', 'info', 'lpos', 'nosuch') return {r[1][1], r[1][2], r[2]}", "0")
		c.Want(`["a" "b"]`, inScript("command", "getkeys", "mset", "a", "1", "b", "2")...)
		c.Want(":1", "EVAL_RO", "return #redis.call('command') == redis.call('command', 'count')", "0")
		c.Queue(inScript("command", "list", "filterby", "pattern", "lpos"))
		c.Want(`[["lpos"]]`, "EXEC")
		c.WantPrefix("-"+string(resp.ErrClusterDisabled), inScript("cluster", "keyslot", "foo")...)
		c.WantPrefix("-"+string(resp.ErrClusterDisabled), inScript("cluster", "slots")...)

		c.Want("OK", "ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-slowlog")
		c.Want("OK", "AUTH", "app", "any")
		c.WantPrefix("-ERR The user executing the script can't run", inScript("slowlog", "get")...)
	})
}

func TestScriptsAskAboutTheCluster(t *testing.T) {
	c := servertest.NewServer(t).DialCluster()
	c.Want(":12182", inScript("cluster", "keyslot", "foo")...)
	c.Want("[:0 :16383]", "EVAL", "local r = redis.call('cluster', 'slots')[1] return {r[1], r[2]}", "0")
	c.Want(`"slots"`, "EVAL", "return redis.call('cluster', 'shards')[1][1]", "0")
	c.Want(`"ok"`, "EVAL", "return redis.call('cluster', 'info'):match('cluster_state:(%a+)')", "0")
	c.Want(":1", "EVAL", "return redis.call('cluster', 'nodes'):sub(1, 40) == redis.call('cluster', 'myid')", "0")
}

// A new server command fails this test until scripts can call it, or the list names it.
func TestScriptsCanCallEveryHarmlessServerCommand(t *testing.T) {
	refused := map[string]bool{"slowlog|reset": true, "memory|purge": true, "readonly": true, "readwrite": true, "asking": true, "keyinfo": true}
	c := servertest.NewServer(t).DialCluster()
	for name, why := range server.Commands() {
		facts := resp.Lookup(name)
		isContainer := len(facts.Subcommands) > 0 && !facts.ArityOK(1)
		if why != "" || facts.Is(resp.NoScript) || isContainer {
			continue
		}
		words := strings.Split(name, "|")
		for !facts.ArityOK(len(words)) {
			words = append(words, "1")
		}
		reply := c.Do(inScript(words...)...).Str
		if strings.Contains(reply, "not from a script") != refused[name] {
			t.Errorf("%s in a script: %.100q", name, reply)
		}
	}
}
