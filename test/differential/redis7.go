package differential

import (
	"slices"
	"strconv"
	"strings"
)

// NewRedis72Epoch is NewEpoch without logins of an unknown user. In a pipeline or a transaction, Redis 7.2.11 sends no reply to them.
func NewRedis72Epoch(port Port, seed uint64, number int) Epoch {
	e := NewEpoch(port, seed, number)
	e.Steps = slices.DeleteFunc(e.Steps, func(s Step) bool {
		args := s.command()
		login := slices.IndexFunc(args, func(arg string) bool { return strings.EqualFold(arg, "AUTH") })
		return login >= 0 && login+2 < len(args) && args[login+1] != "default"
	})
	return e
}

// redis72Reasons are the replies that Redis 7.2 has changed, and in which Rondo stays with Redis 7.0.
func redis72Reasons() []Reason {
	return []Reason{
		unshortenedReason(),
		{Name: "reworded", Text: "Redis 7.2 has another text for the same error", Match: isReworded},
		{Name: "listpack", Text: "Redis 7.2 calls small lists and sets listpack", Match: func(e Exchange) bool {
			return e.is("OBJECT ENCODING") && e.Redis.Text == "listpack" && (e.Rondo.Text == "quicklist" || e.Rondo.Text == "intset")
		}},
		{Name: "huge-index", Text: "Redis 7.2 finds an element of a small list at an index beyond 32 bits", Parts: true, Match: hasHugeIndex},
		{Name: "least-rank", Text: "Redis 7.2 refuses LPOS with the rank -2^63", Match: func(e Exchange) bool {
			return e.is("LPOS") && slices.Contains(e.Args, "-9223372036854775808") && strings.HasPrefix(e.Redis.Text, "ERR value is out of range")
		}},
		{Name: "offset", Text: "ROLE: Redis 7.2 advances its offset even without replicas", Match: func(e Exchange) bool {
			return e.is("ROLE") && masked(e.Redis, "master").key() == masked(e.Rondo, "master").key()
		}},
		{Name: "setid-deleted", Text: "Redis 7.2 refuses XSETID below the greatest deleted id", Parts: true, Match: func(e Exchange) bool {
			return e.is("XSETID") && strings.HasSuffix(e.Redis.Text, " smaller than current max_deleted_entry_id")
		}},
		{Name: "getkeys-arity", Text: "Redis 7.2 accepts COMMAND GETKEYS of a command without arguments", Match: func(e Exchange) bool {
			return e.is("COMMAND") && len(e.Args) == 3 && strings.HasPrefix(e.Rondo.Text, "ERR wrong number of arguments for 'command|getkeys")
		}},
		{Name: "command-facts", Text: "Redis 7.2 has changed the flags or arity of some commands", Match: func(e Exchange) bool {
			return e.sameRowsWithout(changedIn72())
		}},
	}
}

// redis74Reasons are the further replies that Redis 7.4 has changed.
func redis74Reasons() []Reason {
	return []Reason{
		{Name: "odd-cursor", Text: "Redis 7.4 refuses an empty or negative cursor, and accepts a space before one", Match: hasOddCursor},
		{Name: "bit-range", Text: "Redis 7.4 checks the range of BITCOUNT and BITPOS before it looks at the key", Match: func(e Exchange) bool {
			wrongRange := e.Redis.Text == "ERR syntax error" || e.Redis.Text == "ERR value is not an integer or out of range"
			noString := e.Rondo.Mark == ':' && (e.Rondo.Text == "0" || e.Rondo.Text == "-1") || strings.HasPrefix(e.Rondo.Text, "WRONGTYPE ")
			return e.is("BITCOUNT", "BITPOS") && (wrongRange && noString || e.Redis.isError() && e.Rondo.isError())
		}},
		{Name: "least-count", Text: "Redis 7.4 refuses LREM with the count -2^63", Parts: true, Match: func(e Exchange) bool {
			return e.is("LREM") && slices.Contains(e.Args, "-9223372036854775808") && strings.HasPrefix(e.Redis.Text, "ERR value is out of range")
		}},
		{Name: "newer-facts", Text: "Redis 7.4 has other facts of WAIT, SINTERSTORE and the expiry of fields", Match: func(e Exchange) bool {
			return e.sameRowsWithout(append(changedIn72(), changedIn74()...))
		}},
	}
}

func hasOddCursor(e Exchange) bool {
	at := 2
	if e.is("SCAN") {
		at = 1
	}
	if !e.is("SCAN", "HSCAN", "SSCAN", "ZSCAN") || len(e.Args) <= at {
		return false
	}
	const refused = "ERR invalid cursor"
	cursor := e.Args[at]
	return e.Redis.Text == refused && (cursor == "" || cursor[0] == '-' || cursor[0] == 0) || e.Rondo.Text == refused && strings.HasPrefix(cursor, " ")
}

func isReworded(e Exchange) bool {
	type texts struct{ redis, rondo string }
	return e.Redis.isError() && e.Rondo.isError() && slices.ContainsFunc([]texts{
		{"ERR timeout is out of range", "ERR timeout is negative"},
		{"ERR Unbalanced 'xread", "ERR Unbalanced XREAD"},
	}, func(t texts) bool {
		return strings.HasPrefix(e.Redis.Text, t.redis) && strings.HasPrefix(e.Rondo.Text, t.rondo)
	})
}

func hasHugeIndex(e Exchange) bool {
	if !e.is("LSET", "LINDEX") || len(e.Args) < 3 {
		return false
	}
	index, err := strconv.ParseInt(e.Args[2], 10, 64)
	return err == nil && index != int64(int32(index)) && (e.Rondo.Null || e.rondoRefuses("ERR index out of range"))
}

// changedFact is a field in the rows of COMMAND, and the commands for which a version of Redis has changed it.
type changedFact struct {
	field    int
	commands string
}

// The fields of a row.
const arityOf, flagsOf, categoriesOf, tipsOf, keySpecsOf = 1, 2, 6, 7, 8

func changedIn72() []changedFact {
	return []changedFact{
		{arityOf, "command|getkeys command|getkeysandflags"},
		{flagsOf, "waitaof cluster|slots cluster|shards"},
	}
}

func changedIn74() []changedFact {
	return []changedFact{
		{flagsOf, "wait hexpire hexpireat hpexpire hpexpireat"},
		{categoriesOf, "wait waitaof"},
		{keySpecsOf, "sinterstore"},
	}
}

// sameRowsWithout reports whether the replies are rows of COMMAND that agree, except in the changed facts.
func (e Exchange) sameRowsWithout(changed []changedFact) bool {
	return (e.is("COMMAND INFO") || e.is("COMMAND") && len(e.Args) == 1) && e.sameKind() &&
		rowsAgree(withoutFacts(e.Redis, changed), withoutFacts(e.Rondo, changed))
}

func withoutFacts(rows Reply, changed []changedFact) Reply {
	rows.Elems = slices.Clone(rows.Elems)
	for i := range rows.Elems {
		row := slices.Clone(rows.Elems[i].Elems)
		if len(row) <= subcommandsOf {
			continue
		}
		for _, c := range changed {
			if slices.Contains(strings.Fields(c.commands), row[0].Text) {
				row[c.field] = Reply{}
			}
		}
		row[subcommandsOf] = withoutFacts(row[subcommandsOf], changed)
		rows.Elems[i].Elems = row
	}
	return rows
}
