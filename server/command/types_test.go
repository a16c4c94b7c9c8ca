package command_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

// everyType has a line for each type: its name, which is that of its category of commands too; what makes k one of it with two parts;
// how to show k, and the reply; what changes a part of k.
var everyType = []struct{ name, set, show, shown, change string }{
	{"string", "SET k v2", "GET k", "$2 v2", "APPEND k x"},
	{"hash", "HSET k a 1 b 2", "HGETALL k", "*4 $1 a $1 1 $1 b $1 2", "HDEL k b"},
	{"set", "SADD k a b", "SMEMBERS k", "*2 $1 a $1 b", "SREM k b"},
	{"sortedset", "ZADD k 2 a 1 b", "ZRANGE k 0 -1 WITHSCORES", "*4 $1 b $1 1 $1 a $1 2", "ZREM k b"},
	{"list", "RPUSH k a b", "LRANGE k 0 -1", "*2 $1 a $1 b", "RPOP k"},
	{"stream", "XADD k 1 a b", "XRANGE k - +", "*1 *2 $3 1-0 *2 $1 a $1 b", "XDEL k 1"},
	{"bloom", "BF.MADD k a b", "BF.MEXISTS k a b c", "*3 :1 :1 :0", "BF.ADD k c"},
}

// wholeKeys are the commands on keys of any type. MAKE makes k, SHOWN is the reply of SHOW k, TYPE that of TYPE k.
const wholeKeys = `
	MAKE
	TYPE k -> TYPE
	EXISTS k k no -> :2
	TOUCH k no -> :1
	OBJECT REFCOUNT k -> :1
	SHOW k -> SHOWN
	EXPIRE k 100 -> :1
	EXPIRE k 50 GT -> :0
	EXPIRE k 200 NX -> :0
	PEXPIRE k 100000 XX -> :1
	TTL k -> :100
	SHOW k -> SHOWN
	COPY k copy -> :1
	COPY k copy -> :0
	TTL copy -> :100
	SHOW copy -> SHOWN
	DEL copy -> :1
	SHOW k -> SHOWN
	SET other v
	COPY k other -> :0
	COPY k other REPLACE -> :1
	SHOW other -> SHOWN
	HSET hash z 1
	RENAMENX k hash -> :0
	RENAME k hash -> +OK
	EXISTS k -> :0
	SHOW hash -> SHOWN
	TTL hash -> :100
	PERSIST hash -> :1
	PERSIST hash -> :0
	SADD set z
	RENAME hash set -> +OK
	SHOW set -> SHOWN
	TTL set -> :-1
	RENAME set set -> +OK
	RENAMENX set set -> :0
	RENAMENX set k -> :1
	SHOW k -> SHOWN
	MOVE k 1 -> :1
	EXISTS k -> :0
	MAKE
	MOVE k 1 -> :0
	COPY k k DB 1 -> :0
	COPY k k DB 1 REPLACE -> :1
	SHOW k -> SHOWN
	SETNX k v -> :0
	MSETNX new v k v -> :0
	SET k v NX -> $-1
	SHOW k -> SHOWN
	SET k v XX -> +OK
	GET k -> $1 v
	DEL k -> :1
	MAKE
	EXPIRE k 100
	SET k v KEEPTTL -> +OK
	TTL k -> :100
	GET k -> $1 v
	DEL k
	MAKE
	SHOW k -> SHOWN
	EXPIRE k 100
	SET k v -> +OK
	TTL k -> :-1
	DEL k
	MAKE
	MSET k v
	GET k -> $1 v
	UNLINK k -> :1
	MAKE
	SETEX k 100 v
	GET k -> $1 v
	DEL k
	MAKE
	SINTERSTORE k no -> :0
	EXISTS k -> :0
	SADD s m
	MAKE
	SUNIONSTORE k s -> :1
	SMEMBERS k -> *1 $1 m
	DEL k
	MAKE
	EXPIRE k -1 -> :1
	TYPE k -> +none
	OBJECT ENCODING k -> $-1
	MEMORY USAGE k -> $-1
	MAKE
	SHOW k -> SHOWN
	UNLINK k k -> :1
	DEL k -> :0
	EXISTS k -> :0
`

var showKey = regexp.MustCompile(`SHOW \w+`)

// eachType runs fn for each type, with text in which the words of wholeKeys are replaced.
func eachType(t *testing.T, text string, fn func(t *testing.T, text string)) {
	for _, x := range everyType {
		t.Run(x.name, func(t *testing.T) {
			text := showKey.ReplaceAllStringFunc(text, func(s string) string {
				return strings.Replace(x.show, " k", strings.TrimPrefix(s, "SHOW"), 1)
			})
			fn(t, strings.NewReplacer("MAKE", x.set, "SHOWN", x.shown, "-> TYPE", "-> +"+typeWord(x.name)).Replace(text))
		})
	}
}

// typeWord is what TYPE answers.
func typeWord(category string) string {
	switch category {
	case "sortedset":
		return "zset"
	case "bloom":
		return "MBbloom--"
	}
	return category
}

func TestWholeKeysOfEachType(t *testing.T) {
	eachType(t, wholeKeys, func(t *testing.T, text string) { compare(t, text, newStore(t).do) })
}

func TestWholeKeysOfEachTypeInRedis(t *testing.T) {
	r := startRedis(t)
	eachType(t, wholeKeys, func(t *testing.T, text string) {
		if strings.Contains(text, "BF.") {
			return // Redis 7 lacks the type
		}
		r.do("FLUSHALL")
		r.compare(t, text)
	})
}

// The same in one transaction: no command of it may see less of the key than another needs.
func TestWholeKeysOfEachTypeInMulti(t *testing.T) {
	eachType(t, wholeKeys, func(t *testing.T, text string) {
		s := newStore(t)
		var lines [][]string
		for line := range strings.Lines(strings.TrimSpace(text)) {
			line, _, _ = strings.Cut(strings.TrimSpace(line), " -> ")
			lines = append(lines, words(line))
		}
		replies := s.run(command.NewMulti(s.queue(lines...), nil)).Elems
		compare(t, text, func(...string) resp.Value {
			v := replies[0]
			replies = replies[1:]
			return v
		})
	})
}

func TestWatchOfEachType(t *testing.T) {
	for _, x := range everyType {
		for between, want := range map[string]string{
			x.show: "*1 :1", "TYPE k": "*1 :1", "COPY k copy": "*1 :1", "HDEL k no": "*1 :1", "SREM k no": "*1 :1", x.change: "*-1", "DEL k": "*-1",
			"EXPIRE k 100": "*-1", "RENAME k new": "*-1", "SUNIONSTORE k no": "*-1", "SET k v": "*-1", "RENAME other k": "*-1",
		} {
			s := newStore(t)
			s.do(words(x.set)...)
			s.do("SADD", "other", "m")
			w := command.NewWatch([]object.KeyRef{ref("k")})
			watched, _ := w.Versions(s.run(w))
			s.do(words(between)...)
			if got := show(s.run(command.NewMulti(s.queueText("EXISTS k"), watched))); got != want {
				t.Errorf("a watched %s, then %s: %s, want %s", x.name, between, got, want)
			}
		}
	}
}

// wanting are the commands that take other arguments than the key k and ones.
var wanting = map[string]string{
	"sintercard": "1 k", "sort": "k", "sort_ro": "k", "zunion": "1 k", "zinter": "1 k", "zdiff": "1 k", "zintercard": "1 k", "zmpop": "1 k min", "bzmpop": "1 1 k min",
	"zunionstore": "to 1 k", "zinterstore": "to 1 k", "zdiffstore": "to 1 k", "zrangestore": "to k 0 -1",
	"msetex": "1 k 1", "bf.reserve": "k 0.1 1", "bf.insert": "k ITEMS 1",
	"lmpop": "1 k LEFT", "blmpop": "1 1 k LEFT", "blmove": "k k LEFT RIGHT 1", "lmove": "k k LEFT RIGHT", "linsert": "k BEFORE 1 1",
	"xread": "STREAMS k 1", "xreadgroup": "GROUP g c STREAMS k >", "xtrim": "k MAXLEN 1",
	"zlexcount": "k - +", "zrangebylex": "k - +", "zrevrangebylex": "k + -", "zremrangebylex": "k - +",
}

// ofType returns the commands of a category of the protocol, each with k as its key and 1 for all other arguments.
func ofType(t *testing.T, name string) [][]string {
	var lines [][]string
	for _, c := range corecmd.NewTable(command.DefaultLimits()) {
		if !slices.Contains(c.Facts.Categories.Names(), "@"+name) {
			continue
		}
		line := append(strings.Split(c.Name, "|"), "k")
		if args := wanting[c.Name]; args != "" {
			line = append(line[:len(line)-1], words(args)...)
		}
		if c.Name == "hsetex" { // it looks at its arguments first
			line = append(line, "FIELDS", "1", "1")
		}
		for !c.Facts.ArityOK(len(line)) {
			line = append(line, "1")
		}
		lines = append(lines, line)
	}
	if len(lines) == 0 {
		t.Fatalf("no commands on the type %s", name)
	}
	slices.SortFunc(lines, slices.Compare)
	return lines
}

// A command on one type refuses a key of another and leaves it alone, but for those that replace any value.
func TestCommandsOverAnotherType(t *testing.T) {
	replaces := map[string]string{
		"set": "+OK", "setex": "+OK", "psetex": "+OK", "mset": "+OK", "delex": ":1",
		"setnx": ":0", "msetnx": ":0", "mget": "*1 $-1",
		"msetex": ":1", "lcs": "-ERR The specified keys must contain string values",
		"sinterstore": ":0", "sunionstore": ":0", "sdiffstore": ":0",
	}
	for _, x := range everyType {
		for _, other := range everyType {
			if other.name == x.name {
				continue
			}
			for _, line := range ofType(t, other.name) {
				if x.name == "set" && takesSets(line[0]) || strings.HasPrefix(line[0], "sort") && x.name != "string" && x.name != "hash" {
					continue
				}
				s := newStore(t)
				s.do(words(x.set)...)
				want, ok := replaces[line[0]]
				if !ok {
					want = "-" + string(resp.ErrWrongType)
				}
				if got := show(s.do(line...)); got != want {
					t.Errorf("%s, then %s -> %s, want %s", x.set, strings.Join(line, " "), got, want)
				}
				if got := show(s.do(words(x.show)...)); !ok && got != x.shown {
					t.Errorf("%s changes a %s to %s", line[0], x.name, got)
				}
			}
		}
	}
}

// takesSets reports whether a command on sorted sets takes sets too.
func takesSets(name string) bool {
	return strings.HasPrefix(name, "zunion") || strings.HasPrefix(name, "zinter") || strings.HasPrefix(name, "zdiff")
}

// What a command reads is no more than it needs. An element is key:name, all elements are key:*, their number is key:#.
func TestReadSets(t *testing.T) {
	s := newStore(t)
	for line, want := range map[string]string{
		"HGET k a": "0:a", "HMGET k b a b": "0:a 0:b", "HSET k b 1 a 2 b 3": "0:a 0:b", "HINCRBY k a 1": "0:a", "HINCRBYFLOAT k a 1": "0:a",
		"HSETNX k a 1": "0:a", "HDEL k b b": "0:b", "HLEN k": "0:#", "HGETALL k": "0:*", "HSCAN k 0": "0:*", "HRANDFIELD k": "0:*",
		"SADD m b a b": "0:a 0:b", "SREM m a": "0:a", "SMISMEMBER m a a b": "0:a 0:b", "SISMEMBER m a": "0:a", "SMOVE m n a": "0:a 1:a",
		"SMOVE m m a": "0:a", "SCARD m": "0:#", "SMEMBERS m": "0:*", "SPOP m": "0:*", "SINTER m n m": "0:* 1:*",
		"SDIFFSTORE to m to n": "1:* 0:* 2:*", "SDIFFSTORE to m n": "1:* 2:*",
		"ZADD z 1 b 2 a 3 b": "0:a 0:b", "ZADD z INCR 1 a": "0:a", "ZINCRBY z 1 a": "0:a", "ZREM z b": "0:b", "ZSCORE z a": "0:a", "ZMSCORE z b a b": "0:a 0:b", "ZCARD z": "0:#",
		"ZUNIONSTORE to 2 to z": "0:* 1:*",
		"TYPE k":                "", "EXISTS k m": "", "DEL k": "", "GET no": "", "EXPIRE m 1": "", "PERSIST m": "", "OBJECT REFCOUNT m": "", "SET x 1 NX": "",
		"RPUSH l a b": "0:#", "LPUSHX l a": "0:#", "LLEN l": "0:#", "LRANGE l 0 -1": "0:*",
		"RENAME k x": "0:*", "RENAME x x": "", "COPY x k": "0:*", "OBJECT ENCODING no": "0:#", "MEMORY USAGE x": "",
	} {
		s.do(words(line)...)
		if got := readElements(s); got != want || s.read.Blind {
			t.Errorf("%s reads %s, want %s", line, got, want)
		}
	}
	// Replicas that agree on an element may not agree on the key.
	for lines, want := range map[string]string{
		"HGET k a; HSET k b 1": "0:a 0:b", "HGET k a; TYPE k": "0:a 0:#", "HGETALL k; TYPE k": "0:*", "SET k v; HGET k a": "0:a",
		"EXISTS m; SADD n a; DEL n; GET m": "1:a 1:#", "EXISTS k m; DEL k": "",
	} {
		if s.run(command.NewMulti(s.queueText(lines), nil)); readElements(s) != want {
			t.Errorf("%s reads %s, want %s", lines, readElements(s), want)
		}
	}
	s.run(command.NewMulti(s.queueText("SET k 1"), []command.Watched{{Key: ref("k")}}))
	if got := readElements(s); got != "0:#" {
		t.Errorf("a watched key: %s", got)
	}
}

// readElements writes the elements that the latest operation has read.
func readElements(s *store) string {
	var all []string
	for _, e := range s.read.Elements {
		switch {
		case e.Count:
			all = append(all, fmt.Sprintf("%d:#", e.Key))
		case len(e.Sub) == 0:
			all = append(all, fmt.Sprintf("%d:*", e.Key))
		default:
			all = append(all, fmt.Sprintf("%d:%s", e.Key, e.Sub[1:]))
		}
	}
	return strings.Join(all, " ")
}
