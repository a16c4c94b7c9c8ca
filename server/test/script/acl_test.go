package script_test

import (
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

// A user without channels cannot publish from a script. The replies are those of redis-server 7.0.
func TestScriptsNeedChannelRights(t *testing.T) {
	const refused = "-ERR The user executing the script can't publish to the channel mentioned in the command"
	const publish = "redis.call('get', ARGV[1]) return redis.pcall(ARGV[2], 'news', 'x')"
	const check = "return {redis.acl_check_cmd('publish', 'c', 'x'), redis.acl_check_cmd('subscribe', 'c'), redis.acl_check_cmd('get', 'k')}"
	servertest.StandaloneAndForwarded(t, func(c *servertest.Client, _ *servertest.Server, tag string) {
		c.Do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('announce', function() return redis.pcall('publish', 'news', 'x') end)")
		c.Want(":0", "EVAL", publish, "1", tag, tag, "publish")
		c.Want("[:1 :1 :1]", "EVAL", check, "1", tag)
		c.Want("OK", "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "resetchannels")
		c.Want("OK", "AUTH", "app", "secret")
		for _, words := range [][]string{
			{"EVAL", publish, "1", tag, tag, "publish"}, {"EVAL", publish, "0", tag, "spublish"}, {"EVAL_RO", publish, "1", tag, tag, "publish"},
			{"EVAL", "return redis.pcall('publish', 'news', 'x')", "0"}, {"FCALL", "announce", "1", tag}, {"FCALL", "announce", "0"},
		} {
			c.Want(refused, words...)
			c.Queue([]string{"DEL", tag}, words)
			c.Want("[:0 "+refused+"]", "EXEC")
		}
		c.Want("[nil nil :1]", "EVAL", check, "1", tag)
	})
}

// EXEC checks rights again, since they may have changed after a command was queued.
func TestRightsChangeBeforeExec(t *testing.T) {
	r := servertest.NewServer(t)
	admin, c := r.DialForward(), r.DialForward()
	admin.Want("OK", "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "&*")
	c.Want("OK", "AUTH", "app", "secret")
	c.Queue([]string{"PUBLISH", "news", "x"})
	admin.Want("OK", "ACL", "SETUSER", "app", "resetchannels")
	c.WantPrefix("[-NOPERM", "EXEC")
}

// A script without keys publishes nothing if its transaction does not run.
func TestAbortedTransactionPublishesNothing(t *testing.T) {
	r := servertest.NewServer(t)
	listener, other, c := r.DialForward(), r.DialForward(), r.DialForward()
	listener.Do("SUBSCRIBE", "news")
	for _, message := range []string{"aborted", "ran"} {
		c.Want("OK", "WATCH", "k")
		c.Queue([]string{"EVAL", "return redis.call('publish', 'news', ARGV[1])", "0", message})
		if message == "aborted" {
			other.Want("OK", "SET", "k", "1")
		}
		c.Do("EXEC")
	}
	listener.Next(`["message" "news" "ran"]`)
}

func TestScriptLevelsAreChecked(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	for _, level := range []string{"0/0", "1/0", "4", "-1"} {
		c.WantPrefix("-ERR Invalid debug level.", "EVAL", "redis.log("+level+", 'x')", "0")
		c.WantPrefix("-ERR Invalid replication flags.", "EVAL", "redis.set_repl("+level+")", "0")
	}
	c.Want("nil", "EVAL", "redis.log(3.5, 'x')", "0")
}
