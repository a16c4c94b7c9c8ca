package differential

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// redis70Reasons are the replies in which Rondo has moved on from Redis 7.0. The comparisons with later servers check them byte for byte.
func redis70Reasons() []Reason {
	return []Reason{
		{Name: "long-score", Text: "Redis 7.0 prints the same score with 17 digits", Match: func(e Exchange) bool {
			return e.alikeButScores(isLongForm)
		}},
		{Name: "script-waits", Text: "since Redis 7.2, a script may call WAIT and blocking pops", Parts: true, Rare: true, Match: func(e Exchange) bool {
			return e.Redis.Text == "ERR This Redis command is not allowed from script" && !e.Rondo.isError()
		}},
		{Name: "script-flag", Text: "since Redis 7.2, WAIT and blocking pops lack the flag noscript", Match: func(e Exchange) bool {
			return (e.is("COMMAND INFO") || e.is("COMMAND") && len(e.Args) == 1) && e.sameKind() && rowsAgree(withoutNoScript(e.Redis), e.Rondo)
		}},
		lastEntryReason(),
	}
}

// lastEntryReason is for the servers before Redis 7.4.
func lastEntryReason() Reason {
	return Reason{Name: "last-entry", Text: "the id + of XREAD came with Redis 7.4, and so did XREADGROUP's error for it", Match: func(e Exchange) bool {
		refused := e.is("XREADGROUP") && strings.HasPrefix(e.Rondo.Text, "ERR The + ID is meaningless")
		return (refused || e.is("XREAD")) && slices.Contains(e.Args, "+") && strings.HasPrefix(e.Redis.Text, "ERR Invalid stream ID")
	}}
}

// scoreReasons hold for all servers.
func scoreReasons() []Reason {
	return []Reason{
		{Name: "scanned-score", Text: "ZSCAN prints 17 digits of a score if the set is large, in Redis also if it once was", Match: func(e Exchange) bool {
			return e.is("ZSCAN") && e.alikeButScores(func(redis, rondo string) bool {
				return isLongForm(redis, rondo) || isLongForm(rondo, redis) || isUnshortened(redis, rondo)
			})
		}},
	}
}

// unshortenedReason is for Redis 7.2 and later, and for Valkey.
func unshortenedReason() Reason {
	return Reason{Name: "last-digit", Text: "for a few doubles, Redis misses the shortest or nearest digits", Match: func(e Exchange) bool {
		return e.alikeButScores(isUnshortened)
	}}
}

// isLongForm reports whether long is the number short, as C prints it with %.17g.
func isLongForm(long, short string) bool {
	f, err := strconv.ParseFloat(short, 64)
	return err == nil && long == strconv.FormatFloat(f, 'g', 17, 64)
}

// isUnshortened reports whether two texts are the same double with other digits, of which Redis has at least 16 and Rondo no more.
// Texts with the same digits must agree in their notation.
func isUnshortened(redis, rondo string) bool {
	a, err := strconv.ParseFloat(redis, 64)
	b, err2 := strconv.ParseFloat(rondo, 64)
	theirs, ours := digitsOf(redis), digitsOf(rondo)
	return err == nil && err2 == nil && a == b && theirs != ours && len(theirs) >= max(len(ours), 16) &&
		ours == digitsOf(strconv.FormatFloat(b, 'e', -1, 64)) && (math.Abs(a) > 1<<62 || a != math.Trunc(a))
}

// digitsOf returns the significant digits of a number.
func digitsOf(number string) string {
	mantissa, _, _ := strings.Cut(number, "e")
	return strings.Trim(strings.Replace(mantissa, ".", "", 1), "-0")
}

// alikeButScores reports whether two replies of a command on sorted sets are equal, except for texts that same accepts.
func (e Exchange) alikeButScores(same func(redis, rondo string) bool) bool {
	alike := func(a, b string) bool { return a == b || a == "-0" && b == "0" || same(a, b) } // see the reason "minus-zero"
	switch {
	case e.is("ZSCAN") && e.Redis.Mark == '+': // a whole scan, whose sorted elements are quoted
		return e.sameKind() && slices.EqualFunc(strings.Split(e.Redis.Text, `"`), strings.Split(e.Rondo.Text, `"`), alike)
	case e.is("ZSCAN"):
		return alikeButTexts(byMember(e.Redis), byMember(e.Rondo), alike)
	}
	return strings.HasPrefix(strings.TrimPrefix(e.Name, "B"), "Z") && alikeButTexts(e.Redis, e.Rondo, alike)
}

func alikeButTexts(a, b Reply, alike func(a, b string) bool) bool {
	return a.Mark == b.Mark && a.Null == b.Null && (a.Text == b.Text || (a.Mark == '$' || a.Mark == ',') && alike(a.Text, b.Text)) &&
		slices.EqualFunc(a.Elems, b.Elems, func(a, b Reply) bool { return alikeButTexts(a, b, alike) })
}

// byMember sorts a page of ZSCAN.
func byMember(page Reply) Reply {
	if len(page.Elems) != 2 {
		return page
	}
	pairs := slices.Collect(slices.Chunk(page.Elems[1].Elems, 2))
	slices.SortFunc(pairs, func(a, b []Reply) int { return strings.Compare(a[0].Text, b[0].Text) })
	page.Elems = slices.Clone(page.Elems)
	page.Elems[1].Elems = slices.Concat(pairs...)
	return page
}
