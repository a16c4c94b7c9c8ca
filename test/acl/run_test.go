//go:build blackbox

package acl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// helper is the selector that lets the user "runner" start transactions and scripts, whatever its other rules are.
const helper = "(+multi +exec +eval ~anchor:*)"

// harmless reports whether a command leaves the server and the connection as they are, except for keys, and replies at once.
func (c command) harmless() bool {
	if slices.Contains([]string{"ping", "echo", "publish", "spublish", "keys", "sort", "sort_ro", "restore"}, c.name) {
		return true
	}
	return c.name != "script|debug" && !slices.ContainsFunc(c.categories, func(category string) bool {
		return slices.Contains([]string{"@admin", "@dangerous", "@connection", "@transaction", "@pubsub", "@blocking"}, category)
	})
}

// denial shows a reply if it is about rights. The tests of other packages compare all other replies.
func denial(v resp.Value) string {
	for _, sign := range []string{"NOPERM", "The user executing the script", "insufficient ACL permissions"} {
		if v.IsError() && strings.Contains(v.Str, sign) {
			return v.Str
		}
	}
	return ""
}

// denials shows a reply within a transaction. Of EXEC it shows the denials.
func denials(v resp.Value) string {
	var all []string
	for _, e := range v.Elems {
		all = append(all, denial(e))
	}
	return fmt.Sprintf("%q %q", v.Str, all)
}

// reallyRun gives the user "runner" the rights of u, and sends the calls in its name.
func (c *comparison) reallyRun(calls []call) {
	var harmless, queue, plain [][]string
	for _, k := range calls {
		if k.harmless() {
			harmless = append(harmless, k.words)
		}
		if k.harmless() && !k.malformed {
			queue = append(queue, k.words)
		}
		// Redis refuses DEBUG for another reason first, and the helper allows MULTI.
		if k.harmless() || k.denied && !slices.Contains([]string{"debug", "multi", "exec"}, k.name) {
			plain = append(plain, k.words)
		}
	}
	c.same("ACL", "LOG", "RESET")
	c.same("ACL", "SETUSER", "runner", "reset", "on", "nopass", "+@all", "~*", "&*")
	c.expect(append([][]string{{"MULTI"}}, queue...), c.user, whole)
	c.same(slices.Concat([]string{"ACL", "SETUSER", "runner", "reset", "resetchannels"}, c.rulesOfU(), []string{helper, "on", "nopass"})...)
	c.count("EXEC", c.expect([][]string{{"EXEC"}}, c.user, denials)[0].Elems)

	c.count("plain", c.expect(plain, c.user, denial))
	var transactions [][]string
	for words := range slices.Chunk(harmless, 3) {
		transactions = slices.Concat(transactions, [][]string{{"MULTI"}}, words, [][]string{{"EXEC"}})
	}
	for i, reply := range c.expect(transactions, c.user, denials) {
		if name := transactions[i][0]; name != "MULTI" && name != "EXEC" {
			c.count("MULTI", []resp.Value{reply})
		}
	}
	c.runScripts(harmless, calls)
	c.counts["LOG entries"] += len(c.expect([][]string{{"ACL", "LOG", "1000"}}, c.admin, logEntries)[0].Elems)
}

// rulesOfU returns modifiers that give the rights of u.
func (c *comparison) rulesOfU() (all []string) {
	u := c.admin.redis.do("ACL", "GETUSER", "u")
	rules := func(s resp.Value) []string {
		keys, channels := " "+field(s, "keys").Str+" ", field(s, "channels").Str
		keys = strings.ReplaceAll(keys, " ~* ", " %RW~* ") // other patterns may follow it
		return strings.Fields("resetchannels " + keys + channels + " " + field(s, "commands").Str)
	}
	all = rules(u)
	for _, s := range field(u, "selectors").Elems {
		all = append(all, "("+strings.Join(rules(s), " ")+")")
	}
	return all
}

// runScripts sends each call from a script that has declared none of its keys. The anchor takes the script to any node of a ring.
func (c *comparison) runScripts(harmless [][]string, calls []call) {
	script := func(source string, words []string) []string {
		if c.g.oneIn(3) {
			return append([]string{"EVAL", source, "0"}, words...)
		}
		return append([]string{"EVAL", source, "1", "anchor:" + strconv.Itoa(c.g.IntN(100))}, words...)
	}
	var scripts, checks [][]string
	for _, words := range harmless {
		scripts = append(scripts, script("return redis.pcall(unpack(ARGV))", words))
	}
	c.count("script", c.expect(scripts, c.user, denial))
	for _, k := range calls {
		if !k.malformed { // Redis reads past too few arguments
			checks = append(checks, script("return redis.acl_check_cmd(unpack(ARGV))", k.words))
		}
	}
	c.counts["acl_check_cmd"] += len(c.expect(checks, c.user, whole))
}

func (c *comparison) count(how string, replies []resp.Value) {
	for _, v := range replies {
		if denial(v) != "" {
			c.counts[how+" denied"]++
		} else {
			c.counts[how+" allowed"]++
		}
	}
}

// logEntries shows ACL LOG without ages and clients.
func logEntries(log resp.Value) (text string) {
	for _, e := range log.Elems {
		text += fmt.Sprintf("%d %s %s %q %s; ", field(e, "count").Int, field(e, "reason").Str, field(e, "context").Str, field(e, "object").Str, field(e, "username").Str)
	}
	return text
}
