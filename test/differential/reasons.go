package differential

import (
	"slices"
	"strings"
)

// Reason excuses replies that differ. It is as narrow as it can be: what it
// does not name is still compared.
type Reason struct {
	Name, Text string
	Match      func(e Exchange) bool
	Parts      bool // the databases differ afterwards, unless both replies are errors: a script cannot go on
	Rare       bool // random scripts avoid it, so that it hides nothing there: only TestReasons meets it
}

// reasons is the written list, in three parts: what no two servers answer
// alike, what is a server's own, and what Rondo does otherwise on purpose.
func reasons() []Reason {
	return slices.Concat(unrepeatable(), own(), deliberate(), scoreReasons(), payloadReasons(), streamReasons(), laterReasons())
}

// unrepeatable are differences that two redis-servers show as well.
func unrepeatable() []Reason {
	return []Reason{
		{Name: "clock", Text: "a time left or a time of day, a few seconds apart", Match: func(e Exchange) bool {
			switch {
			case e.is("TTL", "EXPIRETIME", "OBJECT IDLETIME"):
				return e.integersWithin(10)
			case e.is("PTTL", "PEXPIRETIME"):
				return e.integersWithin(10_000)
			}
			return e.is("TIME") && e.sameKind() && len(e.Redis.Elems) == 2 && len(e.Rondo.Elems) == 2
		}},
		{Name: "order", Text: "the same elements in another order", Match: func(e Exchange) bool {
			if e.is("SCAN") && len(e.Redis.Elems) == 2 && len(e.Rondo.Elems) == 2 && e.Redis.Elems[0].key() == e.Rondo.Elems[0].key() {
				return sameSet(e.Redis.Elems[1], e.Rondo.Elems[1])
			}
			if e.is("HSCAN", "SSCAN", "ZSCAN") && len(e.Redis.Elems) == 2 && len(e.Rondo.Elems) == 2 && e.Redis.Elems[0].key() == e.Rondo.Elems[0].key() {
				size := 1
				if e.is("HSCAN", "ZSCAN") {
					size = 2
				}
				return sameElements(e.Redis.Elems[1], e.Rondo.Elems[1], size)
			}
			if size := e.grouped(); size > 0 {
				return sameElements(e.Redis, e.Rondo, size)
			}
			return e.is("KEYS", "CLUSTER GETKEYSINSLOT") && sameSet(e.Redis, e.Rondo)
		}},
		{Name: "page", Text: "SCAN within a transaction: one page of an iteration", Match: func(e Exchange) bool {
			return e.is("SCAN") && len(e.Redis.Elems) == 2 && len(e.Rondo.Elems) == 2
		}},
		{Name: "random", Text: "RANDOMKEY, SRANDMEMBER, HRANDFIELD and ZRANDMEMBER choose", Match: func(e Exchange) bool {
			return e.is("RANDOMKEY") && e.sameKind() && !e.Redis.Null && !e.Rondo.Null || sameDraw(e)
		}},
		{Name: "cursor", Text: "HSCAN, SSCAN and ZSCAN with a cursor that no scan has given", Match: func(e Exchange) bool {
			return e.is("HSCAN", "SSCAN", "ZSCAN") && len(e.Args) > 2 && e.Args[2] != "0" && len(e.Redis.Elems) == 2 && len(e.Rondo.Elems) == 2
		}},
		{Name: "client", Text: "what a server tells of a connection: ids, ports, ages", Match: func(e Exchange) bool {
			return e.is("CLIENT ID", "CLIENT INFO", "CLIENT LIST") && e.sameKind()
		}},
		{Name: "hello", Text: "HELLO has the connection's id, the version and the built-in modules", Match: func(e Exchange) bool {
			return e.is("HELLO") && e.sameKind() && anonymous(e.Redis).key() == anonymous(e.Rondo).key()
		}},
	}
}

// own are differences in what each server says of itself.
func own() []Reason {
	return []Reason{
		{Name: "statistics", Text: "figures and texts about the server itself", Match: func(e Exchange) bool {
			return e.is("INFO", "LASTSAVE", "SLOWLOG LEN", "SLOWLOG GET", "LATENCY LATEST", "LATENCY HISTOGRAM", "LATENCY DOCTOR", "LATENCY RESET", "MEMORY DOCTOR", "MEMORY STATS", "MEMORY USAGE") &&
				e.sameKind()
		}},
		{Name: "modules", Text: "MODULE LIST names the modules whose types are built in", Match: func(e Exchange) bool {
			return e.is("MODULE LIST") && e.sameKind() && len(e.Rondo.Elems) == 2
		}},
		{Name: "topology", Text: "node ids, addresses and epochs", Match: func(e Exchange) bool {
			return e.is("CLUSTER INFO", "CLUSTER MYID", "CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES", "CLUSTER LINKS") &&
				e.sameKind() && sameShape(e.Redis, e.Rondo)
		}},
		{Name: "help", Text: "HELP lists the subcommands that each has", Match: func(e Exchange) bool {
			return e.Sub == "HELP" && e.Redis.isArray() && e.Rondo.isArray()
		}},
		{Name: "command-set", Text: "COMMAND tells of the commands that each has", Match: func(e Exchange) bool {
			if e.is("COMMAND INFO") || e.is("COMMAND") && len(e.Args) == 1 {
				return e.sameKind() && rowsAgree(e.Redis, e.Rondo)
			}
			return e.is("COMMAND COUNT", "COMMAND LIST", "COMMAND DOCS") && e.sameKind()
		}},
	}
}

// anonymous is a reply to HELLO without the fields that any two servers may fill differently, and without more fields.
func anonymous(r Reply, more ...string) Reply {
	return masked(masked(r, "id", "version", "modules"), more...)
}

// masked is a map without the value of one field.
func masked(r Reply, fields ...string) Reply {
	elems := append([]Reply(nil), r.Elems...)
	for i := 0; i+1 < len(elems); i += 2 {
		if slices.Contains(fields, elems[i].Text) {
			elems[i+1] = Reply{}
		}
	}
	r.Elems = elems
	return r
}

// deliberate is what Rondo does otherwise on purpose.
func deliberate() []Reason {
	return []Reason{
		{Name: "both", Text: "the default port answers plain clients and cluster clients: CLUSTER, READONLY, READWRITE and ASKING are served", Match: func(e Exchange) bool {
			return (e.Port == Default || e.Port == RingDefault) && e.is("CLUSTER", "READONLY", "READWRITE", "ASKING") && e.Redis.Text == "ERR This instance has cluster support disabled"
		}},
		{Name: "alone", Text: "a node that is alone does what a cluster refuses: keys of several slots, databases", Parts: true, Match: func(e Exchange) bool {
			return e.Port == Cluster && !e.Rondo.isError() && (strings.HasPrefix(e.Redis.Text, "CROSSSLOT ") || strings.HasSuffix(e.Redis.Text, " is not allowed in cluster mode"))
		}},
		{Name: "own-slots", Text: "on the default port of a ring, listings cover the node's own slots, because cluster clients ask every node", Parts: true, Rare: true, Match: func(e Exchange) bool {
			return e.Port == RingDefault && onAllKeys(e.Name) && e.sameKind()
		}},
		{Name: "ring-mode", Text: "HELLO on the default port of a ring has the mode cluster", Match: func(e Exchange) bool {
			return e.Port == RingDefault && e.is("HELLO") && e.sameKind() &&
				anonymous(e.Redis, "mode").key() == anonymous(e.Rondo, "mode").key()
		}},
		{Name: "copies", Text: "WAIT counts the replicas of a ring, and the control has none", Match: func(e Exchange) bool {
			return e.Port.onRing() && e.is("WAIT") && e.sameKind()
		}},
		{Name: "aborted", Text: "an EXEC that is lost anyway: a cluster tells of its slots first", Match: func(e Exchange) bool {
			return e.Port == Cluster && e.is("EXEC") && strings.HasPrefix(e.Redis.Text, "CROSSSLOT ") && strings.HasPrefix(e.Rondo.Text, "EXECABORT ")
		}},
		{Name: "mode", Text: "HELLO of a node that is alone has the mode standalone", Match: func(e Exchange) bool {
			return e.Port == Cluster && e.is("HELLO") && e.sameKind() &&
				words(anonymous(e.Redis, "mode")) == words(anonymous(e.Rondo, "mode"))
		}},
		{Name: "grown", Text: "a BITFIELD that fails with OVERFLOW FAIL still lengthens the string, and only Rondo's WATCH notices it", Parts: true, Match: func(e Exchange) bool {
			return e.is("EXEC") && e.Watching && e.Overflowed && e.Redis.isArray() && e.Rondo.Null
		}},
		{Name: "switch", Text: "HELLO within MULTI: all replies of EXEC are in the new protocol, in Redis those after HELLO", Rare: true, Match: func(e Exchange) bool {
			return e.Switching && words(anonymous(e.Redis, "mode")) == words(anonymous(e.Rondo, "mode"))
		}},
		{Name: "later", Text: "DELEX and the conditions IFEQ and IFNE of SET came with Redis 8.4", Parts: true, Rare: true, Match: func(e Exchange) bool {
			return e.Redis.isError() && (e.is("DELEX") || e.is("SET") && len(e.Args) > 3 && !e.Rondo.isError())
		}},
		{Name: "lcs-limit", Text: "proto-max-bulk-len limits LCS, and its default is lower", Rare: true, Match: func(e Exchange) bool {
			return e.is("LCS") && e.rondoRefuses("ERR Insufficient memory, transient memory for LCS")
		}},
		{Name: "client-later", Text: "CLIENT SETINFO and NO-TOUCH came with Redis 7.2", Match: func(e Exchange) bool {
			return strings.HasPrefix(e.Redis.Text, "ERR unknown subcommand") && e.is("CLIENT SETINFO", "CLIENT NO-TOUCH")
		}},
		{Name: "encoding", Text: "OBJECT ENCODING goes by the value, in Redis also by how it came about", Match: func(e Exchange) bool {
			return e.is("OBJECT ENCODING") && e.sameKind() && sameEncodings(e.Redis.Text, e.Rondo.Text)
		}},
		{Name: "sort-patterns", Text: "a cluster of Redis 7.0 refuses all patterns of SORT, and GET # too", Parts: true, Match: func(e Exchange) bool {
			return e.is("SORT", "SORT_RO") && e.Port == Cluster && strings.Contains(e.Redis.Text, " option of SORT denied in Cluster mode")
		}},
		{Name: "sort-errno", Text: "SORT of numbers after one out of range: Redis 7.0 takes the earlier error for one of its own", Rare: true, Match: func(e Exchange) bool {
			return e.is("SORT", "SORT_RO") && e.Redis.Text == "ERR One or more scores can't be converted into double" && allNumbers(e.Rondo.Elems)
		}},
		{Name: "minus-zero", Text: "the score -0 is 0, in Redis in small sorted sets only", Match: func(e Exchange) bool {
			if e.is("ZSCAN") && len(e.Redis.Elems) == 2 && len(e.Rondo.Elems) == 2 { // of a large one in any order
				return sameElements(plusZero(e.Redis.Elems[1]), plusZero(e.Rondo.Elems[1]), 2)
			}
			return strings.HasPrefix(strings.TrimPrefix(e.Name, "B"), "Z") && withoutMinusZero(e.Redis) == withoutMinusZero(e.Rondo)
		}},
		{Name: "geo-order", Text: "a search without ASC, DESC or COUNT returns its members by score, in Redis cell by cell", Match: sameMatches},
		{Name: "cached-count", Text: "PFCOUNT does not store its result in the header of a HyperLogLog", Rare: true, Match: func(e Exchange) bool {
			return e.is("GET") && sameSketch(e.Redis, e.Rondo)
		}},
		{Name: "count-reads", Text: "PFCOUNT writes nothing, so a read-only script may call it", Match: func(e Exchange) bool {
			return e.is("PFCOUNT") && e.Redis.Text == "ERR Write commands are not allowed from read-only scripts." && (e.Rondo.Mark == ':' || strings.HasPrefix(e.Rondo.Text, "WRONGTYPE "))
		}},
		{Name: "access", Text: "without LRU eviction OBJECT IDLETIME is refused; references are not kept: OBJECT REFCOUNT is 1", Match: func(e Exchange) bool {
			return e.is("OBJECT IDLETIME") && e.rondoRefuses("ERR ") || e.is("OBJECT REFCOUNT") && e.sameKind() && e.Rondo.Text == "1"
		}},
		{Name: "settings", Text: "CONFIG tells of settings that each has, and says what values it takes", Match: func(e Exchange) bool {
			const failed = "ERR CONFIG SET failed (possibly related to argument '"
			return e.is("CONFIG GET") && e.sameKind() || e.is("CONFIG SET") && strings.HasPrefix(e.Redis.Text, failed) && strings.HasPrefix(e.Rondo.Text, failed)
		}},
		{Name: "unserved", Text: "commands of Redis 7.0 that Rondo does not have are unknown to it", Parts: true, Rare: true, Match: func(e Exchange) bool {
			return strings.HasPrefix(e.Rondo.Text, "ERR unknown command ") && !strings.HasPrefix(e.Redis.Text, "ERR unknown ")
		}},
		{Name: "module", Text: "the error for a command of a missing module also names the module", Match: func(e Exchange) bool {
			return e.Redis.isError() && strings.HasPrefix(e.Rondo.Text, strings.TrimSuffix(e.Redis.Text, " ")+" (Rondo does not support ")
		}},
		{Name: "refused", Text: "commands of Redis that make no sense here say what to use", Parts: true, Match: func(e Exchange) bool {
			return e.Rondo.isError() && strings.Contains(e.Rondo.Text, " is not supported by Rondo: ")
		}},
	}
}

// sameEncodings says whether two encodings are of one type.
func sameEncodings(a, b string) bool {
	return slices.ContainsFunc([][]string{{"int", "embstr", "raw"}, {"listpack", "hashtable"}, {"intset", "hashtable"}, {"listpack", "skiplist"}}, func(one []string) bool {
		return slices.Contains(one, a) && slices.Contains(one, b)
	})
}
