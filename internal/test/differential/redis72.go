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
		{Name: "digits", Text: "Redis 7.2 prints the same score with fewer digits", Match: sameScores},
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
		{Name: "command-facts", Text: "Redis 7.2 has changed the flags, tips or arity of some commands", Match: func(e Exchange) bool {
			return (e.is("COMMAND INFO") || e.is("COMMAND") && len(e.Args) == 1) && e.sameKind() &&
				rowsAgree(withoutChangedFacts(e.Redis), withoutChangedFacts(e.Rondo))
		}},
	}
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

// withoutChangedFacts empties the fields in rows of COMMAND that Redis 7.2 has changed.
func withoutChangedFacts(rows Reply) Reply {
	const arity, flags, tips = 1, 2, 7
	rows.Elems = slices.Clone(rows.Elems)
	for i := range rows.Elems {
		row := slices.Clone(rows.Elems[i].Elems)
		if len(row) <= subcommandsOf {
			continue
		}
		switch row[0].Text {
		case "command|getkeys", "command|getkeysandflags":
			row[arity] = Reply{}
		case "blpop", "brpop", "brpoplpush", "blmove", "bzpopmin", "bzpopmax", "wait", "cluster|slots", "cluster|shards":
			row[flags] = Reply{}
		case "msetnx", "scan", "randomkey", "client|setname", "config|rewrite", "config|resetstat", "latency|reset",
			"acl|setuser", "acl|deluser", "acl|save":
			row[tips] = Reply{}
		}
		row[subcommandsOf] = withoutChangedFacts(row[subcommandsOf])
		rows.Elems[i].Elems = row
	}
	return rows
}

func sameScores(e Exchange) bool {
	redis, rondo := shortestNumbers(e.Redis), shortestNumbers(e.Rondo)
	if e.is("ZSCAN") && len(redis.Elems) == 2 && len(rondo.Elems) == 2 {
		return redis.Elems[0].key() == rondo.Elems[0].key() && sameElements(redis.Elems[1], rondo.Elems[1], 2)
	}
	return strings.HasPrefix(strings.TrimPrefix(e.Name, "B"), "Z") && redis.key() == rondo.key()
}

// shortestNumbers applies shortestNumber to all texts of a reply.
func shortestNumbers(r Reply) Reply {
	switch r.Mark {
	case '$', ',':
		r.Text = shortestNumber(r.Text)
	case '+': // a whole scan, whose elements are quoted
		parts := strings.Split(r.Text, `"`)
		for i := range parts {
			parts[i] = shortestNumber(parts[i])
		}
		r.Text = strings.Join(parts, `"`)
	}
	r.Elems = slices.Clone(r.Elems)
	for i, e := range r.Elems {
		r.Elems[i] = shortestNumbers(e)
	}
	return r
}

// shortestNumber prints a fraction or a long integer with the fewest digits. Other texts stay, so the members 1 and 01 still differ.
func shortestNumber(text string) string {
	if text == "-0" { // see the reason "minus-zero"
		return "0"
	}
	f, err := strconv.ParseFloat(text, 64)
	if err != nil || len(text) < 17 && !strings.ContainsAny(text, ".e") {
		return text
	}
	return strconv.FormatFloat(f, 'g', -1, 64)
}
