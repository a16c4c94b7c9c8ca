package clients

import (
	"fmt"
	"strconv"
)

// Pipeline pushes two unique items to a list, and reads the list's length. So the list records the order in which commands ran.
type Pipeline struct {
	Key    string
	Number int  // unique among the pipelines of the key
	Fresh  bool // the key has no other pipeline, and is deleted first

	Phase   string  // in which the pipeline ended
	Replies []int64 // nil if any command failed
}

func (p Pipeline) items() (first, second string) {
	number := strconv.Itoa(p.Number)
	return number + "a", number + "b"
}

// Commands returns the commands. Each has the key as its first argument, and returns an integer.
func (p Pipeline) Commands() [][]string {
	first, second := p.items()
	commands := [][]string{{"DEL", p.Key}, {"RPUSH", p.Key, first}, {"RPUSH", p.Key, second}, {"LLEN", p.Key}}
	if p.Fresh {
		return commands
	}
	return commands[1:]
}

// readEarly reports whether LLEN has missed the push before it.
func (p Pipeline) readEarly() bool {
	last := len(p.Replies) - 1
	return p.Replies[last] < p.Replies[last-1]
}

// Check compares a list with its pipelines, of which each was sent after the one before had ended. It adds the faults to the ledger.
//
// A failed pipeline may take effect in part, late or never. A library may resend any pipeline, so only an item's first copy must be in order.
func Check(pipelines []Pipeline, list []string, ledger *Ledger) {
	places := map[string][]int{}
	for i, item := range list {
		places[item] = append(places[item], i)
	}
	previous := -1 // the place of the last acknowledged item
	for _, p := range pipelines {
		a, b := p.items()
		first, second := places[a], places[b]
		var r Report
		if len(first) > 1 || len(second) > 1 || p.Fresh && p.Replies != nil && p.Replies[0] > 0 && len(list) == 2 {
			r.Repeated = 1 // on a fresh key, the second DEL has removed the first copies
		}
		fault := func() []string {
			return []string{fmt.Sprintf("%s: pipeline %d got %v, and its items are at %v and %v, after %d", p.Key, p.Number, p.Replies, first, second, previous)}
		}
		switch {
		case p.Replies == nil:
		case first == nil || second == nil:
			r.Lost = fault()
		default:
			if first[0] < previous || second[0] < first[0] || p.readEarly() {
				r.Reordered = fault()
			}
			previous = second[0]
		}
		ledger.Note(p.Phase, r)
	}
}
