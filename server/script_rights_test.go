package server

import "testing"

// A user without channels cannot publish from a script. The replies are those of redis-server 7.0.
func TestScriptsNeedChannelRights(t *testing.T) {
	const refused = "-ERR The user executing the script can't publish to the channel mentioned in the command"
	const publish = "redis.call('get', ARGV[1]) return redis.pcall(ARGV[2], 'news', 'x')"
	const check = "return {redis.acl_check_cmd('publish', 'c', 'x'), redis.acl_check_cmd('subscribe', 'c'), redis.acl_check_cmd('get', 'k')}"
	hereAndElsewhere(t, func(c *client, _ *rig, tag string) {
		c.do("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('announce', function() return redis.pcall('publish', 'news', 'x') end)")
		c.want(":0", "EVAL", publish, "1", tag, tag, "publish")
		c.want("[:1 :1 :1]", "EVAL", check, "1", tag)
		c.want("OK", "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "resetchannels")
		c.want("OK", "AUTH", "app", "secret")
		for _, words := range [][]string{
			{"EVAL", publish, "1", tag, tag, "publish"}, {"EVAL", publish, "0", tag, "spublish"}, {"EVAL_RO", publish, "1", tag, tag, "publish"},
			{"EVAL", "return redis.pcall('publish', 'news', 'x')", "0"}, {"FCALL", "announce", "1", tag}, {"FCALL", "announce", "0"},
		} {
			c.want(refused, words...)
			c.queue([]string{"DEL", tag}, words)
			c.want("[:0 "+refused+"]", "EXEC")
		}
		c.want("[nil nil :1]", "EVAL", check, "1", tag)
	})
}

// EXEC checks rights again, since they may have changed after a command was queued.
func TestRightsChangeBeforeExec(t *testing.T) {
	r := newRig(t)
	admin, c := r.dialForward(), r.dialForward()
	admin.want("OK", "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "&*")
	c.want("OK", "AUTH", "app", "secret")
	c.queue([]string{"PUBLISH", "news", "x"})
	admin.want("OK", "ACL", "SETUSER", "app", "resetchannels")
	c.wantPrefix("[-NOPERM", "EXEC")
}

// A script without keys publishes nothing if its transaction does not run.
func TestAbortedTransactionPublishesNothing(t *testing.T) {
	r := newRig(t)
	listener, other, c := r.dialForward(), r.dialForward(), r.dialForward()
	listener.do("SUBSCRIBE", "news")
	for _, message := range []string{"aborted", "ran"} {
		c.want("OK", "WATCH", "k")
		c.queue([]string{"EVAL", "return redis.call('publish', 'news', ARGV[1])", "0", message})
		if message == "aborted" {
			other.want("OK", "SET", "k", "1")
		}
		c.do("EXEC")
	}
	listener.next(`["message" "news" "ran"]`)
}

func TestScriptLevelsAreChecked(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	for _, level := range []string{"0/0", "1/0", "4", "-1"} {
		c.wantPrefix("-ERR Invalid debug level.", "EVAL", "redis.log("+level+", 'x')", "0")
		c.wantPrefix("-ERR Invalid replication flags.", "EVAL", "redis.set_repl("+level+")", "0")
	}
	c.want("nil", "EVAL", "redis.log(3.5, 'x')", "0")
}
