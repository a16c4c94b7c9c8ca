package server

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// clientFilter chooses connections for CLIENT LIST and CLIENT KILL. The filters are those of Valkey 9.0, which include Redis's.
// A connection must pass all tests.
type clientFilter struct {
	tests  map[string]clientTest // by the name of the filter: the last of a name counts
	skipMe bool
}

type clientTest func(c *clientInfo) bool

// matches reports whether the filter selects c. self is the id of the client that asks.
func (f *clientFilter) matches(c *clientInfo, self int64) bool {
	for _, test := range f.tests {
		if !test(c) {
			return false
		}
	}
	return !f.skipMe || c.id != self
}

// addressFilter is the filter of CLIENT KILL in its old form.
func addressFilter(addr string) clientFilter {
	return clientFilter{tests: map[string]clientTest{"addr": func(c *clientInfo) bool { return c.addr == addr }}}
}

// filterParser reads the filters of one command.
type filterParser struct {
	known func(user string) bool
	kill  bool // the command is CLIENT KILL
}

func (p filterParser) parse(args [][]byte) (clientFilter, resp.Error) {
	f := clientFilter{tests: map[string]clientTest{}, skipMe: p.kill}
	hasIDs := slices.ContainsFunc(args, func(a []byte) bool { return resp.EqualFold(a, "id") || resp.EqualFold(a, "not-id") })
	for len(args) > 0 {
		if len(args) == 1 || len(args)%2 == 1 && !hasIDs { // Redis 7.0 reports this before a wrong value
			return f, resp.ErrSyntax
		}
		word, used := strings.ToLower(string(args[0])), 2
		name, negated := strings.CutPrefix(word, "not-")
		var test clientTest
		var bad resp.Error
		switch {
		case word == "skipme":
			if f.skipMe = resp.EqualFold(args[1], "yes"); !f.skipMe && !resp.EqualFold(args[1], "no") {
				bad = resp.ErrSyntax
			}
		case name == "id":
			test, used, bad = p.ids(args)
		case word == "maxage", word == "idle":
			test, bad = ageTest(word, args[1])
		default:
			test, bad = p.test(name, negated, args[1])
		}
		switch {
		case bad != "":
			return f, bad
		case negated:
			f.tests[word] = func(c *clientInfo) bool { return !test(c) }
		case test != nil:
			f.tests[word] = test
		}
		args = args[used:]
	}
	return f, ""
}

// ids reads ID or NOT-ID and the numbers behind it. Its errors are those of Redis 7.0, where nothing follows the ids of CLIENT LIST.
func (p filterParser) ids(args [][]byte) (test clientTest, used int, bad resp.Error) {
	ids := map[int64]bool{}
	for used = 1; used < len(args); used++ {
		id, ok := resp.ParseInt(args[used])
		switch {
		case p.kill && (ok && id < 1 || !ok && used == 1):
			return nil, 0, resp.ErrClientIDPos
		case !p.kill && !ok && (used == 1 || used == len(args)-1):
			return nil, 0, resp.ErrClientID
		}
		if !ok {
			break
		}
		ids[id] = true
	}
	return func(c *clientInfo) bool { return ids[c.id] }, used, ""
}

// ageTest selects connections that are at least so many seconds old, or idle.
func ageTest(name string, value []byte) (clientTest, resp.Error) {
	seconds, ok := resp.ParseInt(value)
	switch {
	case !ok:
		return nil, resp.OptionNotInteger(name)
	case seconds <= 0:
		return nil, resp.Error("ERR " + name + " should be greater than 0")
	case name == "idle":
		return func(c *clientInfo) bool { return c.idle >= seconds }, ""
	}
	return func(c *clientInfo) bool { return c.age >= seconds }, ""
}

// test reads a filter that has one value, and that NOT- may negate. negated only changes the text of errors.
func (p filterParser) test(name string, negated bool, arg []byte) (clientTest, resp.Error) {
	value, title, where := string(arg), strings.ToUpper(name), "provided"
	if negated {
		title = "NOT-" + title
		where = title
	}
	letters := func(known string) resp.Error {
		if strings.Trim(value, known) == "" {
			return ""
		}
		return resp.UnknownLetters(name, where, arg)
	}
	set := func(field string) bool { return field != "" && field == value }
	switch name {
	case "type":
		kind := strings.ToLower(value)
		if !slices.Contains([]string{"normal", "pubsub", "master", "primary", "slave", "replica"}, kind) {
			return nil, resp.UnknownClientType(arg)
		}
		return func(c *clientInfo) bool { return c.kind() == kind }, ""
	case "user":
		if !p.known(value) {
			return nil, resp.NoSuchUser(arg)
		}
		return func(c *clientInfo) bool { return c.user == value }, ""
	case "addr":
		return func(c *clientInfo) bool { return c.addr == value }, ""
	case "laddr":
		return func(c *clientInfo) bool { return c.laddr == value }, ""
	case "ip":
		return func(c *clientInfo) bool {
			host, _, err := net.SplitHostPort(c.addr)
			return err == nil && host == value
		}, ""
	case "name":
		return func(c *clientInfo) bool { return set(c.name) }, ""
	case "lib-name":
		return func(c *clientInfo) bool { return set(c.libName) }, ""
	case "lib-ver":
		return func(c *clientInfo) bool { return set(c.libVer) }, ""
	case "flags":
		return func(c *clientInfo) bool { return strings.Trim(value, c.flags) == "" }, letters("OSMPxbtRBdcuAUreTIiEN")
	case "capa":
		return func(c *clientInfo) bool { return value == "" || c.redirects }, letters("r")
	case "db":
		return databaseTest(title, arg)
	}
	return nil, resp.ErrSyntax
}

func databaseTest(title string, value []byte) (clientTest, resp.Error) {
	db, ok := resp.ParseInt(value)
	switch {
	case !ok:
		return nil, resp.OptionNotInteger(title)
	case db < 0 || db >= databases:
		return nil, resp.Error(fmt.Sprintf("ERR %s number should be between 0 and %d", title, databases-1))
	}
	return func(c *clientInfo) bool { return int64(c.db) == db }, ""
}
