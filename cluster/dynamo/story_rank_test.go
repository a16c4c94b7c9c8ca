package dynamo

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
)

// evalRanked runs the verbs of sorted sets.
func evalRanked(f []string, k *object.KeyState, key int, m *object.Mutation) string {
	switch f[0] {
	case "ZADD":
		m.SetElement(key, object.Ranked([]byte(f[2])), object.AppendScore(nil, float64(number(f[3]))))
		return f[3]
	case "ZINCRBY":
		sub := object.Ranked([]byte(f[2]))
		old, _ := k.Element(sub)
		m.AddToElement(key, sub, number(f[3]))
		return fmt.Sprint(object.Score(old) + float64(number(f[3])))
	}
	run := object.ByRank()
	if f[0] == "ZPOPMIN" {
		run.Most = 1
	}
	members, _ := k.Ranked(&run)
	var all []string
	for i := range members {
		e := members[i]
		all = append(all, fmt.Sprintf("%s=%g", e.Sub[1:], object.Score(e.Row.Value)))
		if f[0] == "ZPOPMIN" {
			m.DropElement(key, e.Sub)
		}
	}
	return "{" + strings.Join(all, " ") + "}"
}
