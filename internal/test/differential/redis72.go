package differential

import (
	"slices"
	"strconv"
	"strings"
)

// redis72Reasons are the replies that Redis 7.2 has changed, and in which Rondo stays with Redis 7.0.
func redis72Reasons() []Reason {
	return []Reason{
		{Name: "digits", Text: "Redis 7.2 prints the same score with fewer digits", Match: sameScores},
	}
}

func sameScores(e Exchange) bool {
	redis, rondo := shortestNumbers(e.Redis), shortestNumbers(e.Rondo)
	if e.is("ZSCAN") && len(redis.Elems) == 2 && len(rondo.Elems) == 2 {
		return redis.Elems[0].key() == rondo.Elems[0].key() && sameElements(redis.Elems[1], rondo.Elems[1], 2)
	}
	return strings.HasPrefix(strings.TrimPrefix(e.Name, "B"), "Z") && redis.key() == rondo.key()
}

// shortestNumbers prints each number of a reply in its shortest form.
func shortestNumbers(r Reply) Reply {
	if f, err := strconv.ParseFloat(r.Text, 64); err == nil && (r.Mark == '$' || r.Mark == ',') {
		r.Text = strconv.FormatFloat(f, 'g', -1, 64)
	}
	r.Elems = slices.Clone(r.Elems)
	for i, e := range r.Elems {
		r.Elems[i] = shortestNumbers(e)
	}
	return r
}
