package differential

import (
	"math"
	"reflect"
	"strings"

	"github.com/rondokv/rondo/resp/rdb"
)

func payloadCommands() []command {
	return []command{
		{"DUMP", 3, oneKey},
		{"RESTORE", 3, restoreArgs},
		{"RESTORE-ASKING", 1, restoreArgs},
		// No script writes this key, so neither server connects. TestPayloadsThereAndBack moves keys.
		{"MIGRATE", 1, func(g *generator) []string {
			options := pick(g, [][]string{nil, {"COPY", "replace"}, {"AUTH", "p"}, {"AUTH2", "u"}})
			return append([]string{"127.0.0.1", "0", "never written", pick(g, []string{"0", "x"}), "10"}, options...)
		}},
	}
}

func restoreArgs(g *generator) []string {
	v := rdb.Value{Type: pick(g, []rdb.Type{rdb.TypeString, rdb.TypeList, rdb.TypeSet, rdb.TypeSortedSet, rdb.TypeHash}), String: []byte("restored")}
	for _, name := range []string{"a", "b", "c"}[:g.rnd.IntN(4)] {
		v.Elements = append(v.Elements, rdb.Element{Name: []byte(name), Value: []byte("1"), Score: float64(g.rnd.IntN(3))})
	}
	options := pick(g, [][]string{nil, {"REPLACE"}, {"replace", "IDLETIME", "0"}, {"ABSTTL", "REPLACE"}, {"FREQ", "300"}})
	return append([]string{g.key(), pick(g, []string{"0", "0", "1000000", "-1"}), string(v.AppendPayload(nil))}, options...)
}

func payloadReasons() []Reason {
	return []Reason{
		{Name: "payload", Text: "DUMP writes the same value in another encoding", Match: func(e Exchange) bool {
			return e.is("DUMP") && samePayload(e.Redis.Text, e.Rondo.Text, true)
		}},
		{Name: "migrate", Text: "MIGRATE is refused within a transaction or a script", Match: func(e Exchange) bool {
			return e.is("MIGRATE") && e.Rondo.isError() && strings.Contains(e.Rondo.Text, "not allowed")
		}},
	}
}

// samePayload compares the values of two payloads, except for the times of a stream's groups, which are each server's own. counts says
// whether the entries-read of the groups are compared.
func samePayload(a, b string, counts bool) bool {
	var values [2]*rdb.Value
	for i, payload := range []string{a, b} {
		v, err := rdb.Decode([]byte(payload), math.MaxInt)
		if err != nil {
			return false
		}
		if values[i] = v; v.Stream == nil {
			continue
		}
		for at, g := range v.Stream.Groups {
			v.Stream.Groups[at].EntriesRead = rdb.PossibleRead(g.EntriesRead, v.Stream.EntriesAdded) // Redis 7 dumps any count
			if !counts {
				v.Stream.Groups[at].EntriesRead = 0
			}
			for j := range g.Consumers {
				g.Consumers[j].SeenAt, g.Consumers[j].ActiveAt = 0, 0
			}
			for j := range g.Pending {
				g.Pending[j].DeliveredAt = 0
			}
		}
	}
	return reflect.DeepEqual(values[0], values[1])
}
