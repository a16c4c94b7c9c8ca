package differential

import (
	"slices"
	"strconv"
	"strings"
)

// streamReasons are the differences in replies about streams.
func streamReasons() []Reason {
	return []Reason{
		{Name: "stream-id", Text: "XADD with the id * reads the clock", Parts: true, Match: func(e Exchange) bool {
			return e.is("XADD") && slices.Contains(e.Args, "*") && e.sameKind() && nearIDs(e.Redis.Text, e.Rondo.Text)
		}},
		{Name: "stream-idle", Text: "idle times and delivery times, a few seconds apart", Match: func(e Exchange) bool {
			return e.is("XPENDING", "XINFO", "XREADGROUP") && alikeButTimes(e.Redis, e.Rondo)
		}},
		{Name: "stream-fields", Text: "XINFO: Rondo has no radix tree, and has the fields inactive and active-time of Redis 7.2", Match: func(e Exchange) bool {
			return e.is("XINFO") && alikeButTimes(commonFields(e.Redis), commonFields(e.Rondo))
		}},
		{Name: "stream-lag", Text: "Redis 7.0 trusts a group's entries-read although the group has skipped entries; Rondo corrects it and the lag", Match: func(e Exchange) bool {
			return e.Skipped && (e.is("XINFO") && alikeButTimes(commonFields(e.Redis), withCountsOf(commonFields(e.Redis), commonFields(e.Rondo))) ||
				e.is("DUMP") && samePayload(e.Redis.Text, e.Rondo.Text, false))
		}},
		{Name: "stream-caught-up", Text: "a stream that has moved to another primary has several writers: a group that has delivered all then has read all entries", Parts: true, Match: func(e Exchange) bool {
			counts := []string{"entries-read", "lag"}
			return e.Port.onRing() && e.is("XINFO") && len(e.Args) > 2 && !strings.Contains(e.Args[2], "{") &&
				alikeButTimes(withoutFields(commonFields(e.Redis), counts...), withoutFields(commonFields(e.Rondo), counts...))
		}},
		{Name: "stream-consumer", Text: "a read or a claim that returns no entry creates its consumer, as since Redis 7.2", Parts: true, Rare: true, Match: func(e Exchange) bool {
			return e.is("XGROUP CREATECONSUMER") && e.Redis.Text == "1" && e.Rondo.Text == "0"
		}},
		{Name: "stream-block", Text: "a script may pass BLOCK to reads of streams", Parts: true, Rare: true, Match: func(e Exchange) bool {
			return strings.Contains(e.Redis.Text, " command is not allowed with BLOCK option from scripts")
		}},
		{Name: "stream-trim", Text: "XTRIM with ~ trims exactly, and Redis removes only whole blocks of entries", Parts: true, Rare: true, Match: func(e Exchange) bool {
			theirs, ok := e.Redis.integer()
			ours, ok2 := e.Rondo.integer()
			return e.is("XTRIM") && slices.Contains(e.Args, "~") && ok && ok2 && ours > theirs
		}},
	}
}

// maySkipEntries says whether a command, or a script with commands among its arguments, can remove entries or set a count of them.
func maySkipEntries(args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		word, _, _ := strings.Cut(arg, "\x00")
		return slices.Contains([]string{"XDEL", "MAXLEN", "MINID", "XSETID", "ENTRIESREAD", "LASTID"}, strings.ToUpper(word))
	})
}

// withCountsOf returns Rondo's reply with Redis's entries-read and lag in each group for which Redis has a count. The tests of package
// command compare these fields with the entries that are left, and with Redis 8.
func withCountsOf(redis, rondo Reply) Reply {
	if len(redis.Elems) != len(rondo.Elems) {
		return rondo
	}
	rondo.Elems = slices.Clone(rondo.Elems)
	for i, theirs := range redis.Elems {
		rondo.Elems[i] = withCountsOf(theirs, rondo.Elems[i])
		if i >= 3 && redis.Elems[i-1].Text == "lag" && redis.Elems[i-3].Text == "entries-read" {
			if read := redis.Elems[i-2]; !read.Null {
				rondo.Elems[i-2], rondo.Elems[i] = read, theirs
			} else if theirs.Null && rondo.Elems[i].Text == "0" { // Redis 7.0 has no lag for a group beyond the end of an empty stream
				rondo.Elems[i] = theirs
			}
		}
	}
	return rondo
}

// clockSlackMs is how far the times of two servers may be apart.
const clockSlackMs = 10_000

// nearIDs says whether two ids were made by the clock at about the same time.
func nearIDs(a, b string) bool {
	ms := func(id string) int64 {
		text, _, _ := strings.Cut(id, "-")
		n, _ := strconv.ParseInt(text, 10, 64) // 0 is no time of the clock
		return n
	}
	low, high := min(ms(a), ms(b)), max(ms(a), ms(b))
	return low > 0 && high < futureMs && high-low <= clockSlackMs
}

// alikeButTimes says whether two replies are equal, except for times that are near each other.
func alikeButTimes(a, b Reply) bool {
	if a.Mark != b.Mark || a.Null != b.Null || a.Text != b.Text || len(a.Elems) != len(b.Elems) {
		return false
	}
	for i := range a.Elems {
		x, ok := a.Elems[i].integer()
		y, ok2 := b.Elems[i].integer()
		near := ok && ok2 && holdsTime(a.Elems, i) && min(x, y) >= 0 && max(x, y)-min(x, y) <= clockSlackMs
		if !near && !alikeButTimes(a.Elems[i], b.Elems[i]) {
			return false
		}
	}
	return true
}

// holdsTime says whether the integer at i is a time: the value of such a field, or the last number but one of a pending entry.
func holdsTime(elems []Reply, i int) bool {
	if i > 0 && (elems[i-1].Text == "idle" || elems[i-1].Text == "seen-time") {
		return true
	}
	return len(elems) <= 4 && i == len(elems)-2 && elems[i+1].Mark == ':' && strings.Contains(elems[0].Text, "-")
}

// commonFields is a reply without the fields that only one of the servers has or fills.
func commonFields(r Reply) Reply {
	return withoutFields(r, "radix-tree-keys", "radix-tree-nodes", "inactive", "active-time")
}

// withoutFields removes fields and their values at every depth.
func withoutFields(r Reply, fields ...string) Reply {
	if len(r.Elems) == 0 {
		return r
	}
	var kept []Reply
	for i := 0; i < len(r.Elems); i++ {
		if slices.Contains(fields, r.Elems[i].Text) {
			i++
			continue
		}
		kept = append(kept, withoutFields(r.Elems[i], fields...))
	}
	return Reply{Mark: r.Mark, Elems: kept}
}
