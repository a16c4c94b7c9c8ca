package serial

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/test/linear"
)

// The ways in which a history of lists fails.
var (
	ErrGarbage      = errors.New("a read shows a value that was never appended to its list")
	ErrAborted      = errors.New("a read shows a value of a refused transaction")
	ErrDuplicate    = errors.New("a read shows a value twice")
	ErrIncompatible = errors.New("two reads show different orders")
	ErrIntermediate = errors.New("a read shows a part of a transaction's appends to a list")
	ErrInternal     = errors.New("a transaction disagrees with its own appends")
	ErrLength       = errors.New("an append returned a length that is not its position")
	ErrCycle        = errors.New("not serializable")
	ErrRealTime     = errors.New("serializable, but not in the order of real time")
)

// Step is an append to a list, or a read of the whole list. Length and Seen are set only if the transaction is Done.
type Step struct {
	Key    string
	Value  int   `json:",omitempty"` // to append, unique in the history; 0 in a read
	Length int   `json:",omitempty"` // the reply to an append
	Seen   []int `json:",omitempty"` // the reply to a read
}

// Txn is one transaction of a history. Call and Return are read from one monotonic clock.
type Txn struct {
	Node         int
	Form         string // how it was sent, such as MULTI
	Steps        []Step
	Call, Return time.Duration
	Fate         linear.Fate
}

func (t Txn) String() string {
	var steps []string
	for _, s := range t.Steps {
		if s.Value != 0 {
			steps = append(steps, fmt.Sprintf("append %d to %s = %d", s.Value, s.Key, s.Length))
		} else {
			steps = append(steps, fmt.Sprintf("read %s = %d values ending with %v", s.Key, len(s.Seen), s.Seen[max(0, len(s.Seen)-4):]))
		}
	}
	return fmt.Sprintf("%s at node %d, %v to %v, %s: %s", t.Form, t.Node, t.Call, t.Return, t.Fate, strings.Join(steps, "; "))
}

// write is an append, with its neighbours among its transaction's appends to the same list. A missing neighbour is 0.
type write struct {
	txn           int
	key           string
	before, after int
}

// listCheck is what is known of a history. Transactions are named by their index.
type listCheck struct {
	history  []Txn
	writes   map[int]write  // by value
	longest  map[string]int // by key: the transaction with the longest read
	order    map[string][]int
	position map[int]int      // by value: the length of its list after the append, if a read shows it
	unseen   map[string][]int // by key: committed transactions whose appends no read shows
	graph    graph
}

// CheckLists returns the first anomaly of a history, or nil if it has none. A lost append shows only if the history has a later read of its list.
func CheckLists(history []Txn) error {
	c := listCheck{
		history: history, writes: map[int]write{}, longest: map[string]int{}, order: map[string][]int{}, position: map[int]int{},
		unseen: map[string][]int{}, graph: make(graph, len(history)),
	}
	c.index()
	for _, key := range slices.Sorted(maps.Keys(c.order)) {
		if err := c.addOrder(key); err != nil {
			return fmt.Errorf("%w\n%s", err, history[c.longest[key]])
		}
	}
	c.addUnseen()
	for i, t := range history {
		if err := c.addReplies(i); err != nil {
			return fmt.Errorf("%w\n%s", err, t)
		}
	}
	if cycle := c.graph.cycle(); cycle != nil {
		return fmt.Errorf("%w:%s", ErrCycle, c.describe(cycle))
	}
	c.addRealTime()
	if cycle := c.graph.cycle(); cycle != nil {
		return fmt.Errorf("%w:%s", ErrRealTime, c.describe(cycle))
	}
	return nil
}

// index finds the writer of each value, and the longest read of each list.
func (c *listCheck) index() {
	for i, t := range c.history {
		last := map[string]int{}
		for _, s := range t.Steps {
			if s.Value == 0 {
				if len(s.Seen) > len(c.order[s.Key]) {
					c.order[s.Key], c.longest[s.Key] = s.Seen, i
				}
				continue
			}
			before := last[s.Key]
			if w, ok := c.writes[before]; ok {
				w.after = s.Value
				c.writes[before] = w
			}
			c.writes[s.Value], last[s.Key] = write{txn: i, key: s.Key, before: before}, s.Value
		}
	}
}

// addOrder checks the longest read of a list, and adds the ww edges.
func (c *listCheck) addOrder(key string) error {
	previous := 0
	for i, value := range c.order[key] {
		w, ok := c.writes[value]
		switch {
		case !ok || w.key != key:
			return fmt.Errorf("%w: %d in %s", ErrGarbage, value, key)
		case c.history[w.txn].Fate == linear.Refused:
			return fmt.Errorf("%w: %d in %s\n%s", ErrAborted, value, key, c.history[w.txn])
		case c.position[value] != 0:
			return fmt.Errorf("%w: %d in %s", ErrDuplicate, value, key)
		case w.before != 0 && w.before != previous:
			return fmt.Errorf("%w: %d does not follow %d in %s\n%s", ErrIntermediate, value, w.before, key, c.history[w.txn])
		}
		if previous != 0 {
			c.graph.add(c.writes[previous].txn, w.txn, "ww "+key)
		}
		c.position[value], previous = i+1, value
	}
	return nil
}

// addUnseen orders the committed appends that no read shows after all values that a read does show.
func (c *listCheck) addUnseen() {
	for i, t := range c.history {
		if t.Fate != linear.Done && !slices.ContainsFunc(t.Steps, func(s Step) bool { return c.position[s.Value] != 0 }) {
			continue
		}
		for _, s := range t.Steps {
			if s.Value == 0 || c.position[s.Value] != 0 {
				continue
			}
			c.unseen[s.Key] = append(c.unseen[s.Key], i)
			if order := c.order[s.Key]; len(order) > 0 {
				c.graph.add(c.writes[order[len(order)-1]].txn, i, "ww "+s.Key)
			}
		}
	}
}

// addReplies checks the replies of a transaction, and adds the edges of its reads.
func (c *listCheck) addReplies(i int) error {
	if c.history[i].Fate != linear.Done {
		return nil
	}
	own := map[string][]int{}
	for _, s := range c.history[i].Steps {
		if s.Value == 0 {
			if err := c.addRead(i, s, own[s.Key]); err != nil {
				return err
			}
			continue
		}
		own[s.Key] = append(own[s.Key], s.Value)
		if at := c.position[s.Value]; at != 0 && at != s.Length {
			return fmt.Errorf("%w: %d is at %d in %s", ErrLength, s.Value, at, s.Key)
		}
	}
	return nil
}

// addRead adds the wr and rw edges of a read. own has the values that its transaction has appended to the list so far.
func (c *listCheck) addRead(i int, s Step, own []int) error {
	order := c.order[s.Key]
	if !slices.Equal(s.Seen, order[:len(s.Seen)]) {
		return fmt.Errorf("%w of %s: %v and %v\n%s", ErrIncompatible, s.Key, s.Seen, order, c.history[c.longest[s.Key]])
	}
	earlier := len(s.Seen) - len(own) // how many values other transactions have appended
	if earlier < 0 || !slices.Equal(s.Seen[earlier:], own) {
		return fmt.Errorf("%w to %s", ErrInternal, s.Key)
	}
	if earlier > 0 {
		w := c.writes[order[earlier-1]]
		if w.txn == i {
			return fmt.Errorf("%w to %s", ErrInternal, s.Key)
		}
		if w.after != 0 {
			return fmt.Errorf("%w: %s lacks %d\n%s", ErrIntermediate, s.Key, w.after, c.history[w.txn])
		}
		c.graph.add(w.txn, i, "wr "+s.Key)
	}
	if earlier < len(order) {
		c.graph.add(i, c.writes[order[earlier]].txn, "rw "+s.Key)
		return nil
	}
	for _, writer := range c.unseen[s.Key] {
		c.graph.add(i, writer, "rw "+s.Key)
	}
	return nil
}

// addRealTime adds a chain of vertices, one for the moment of each reply. An edge for each pair of transactions would take quadratic space.
// An unknown transaction has no such moment, so it may be ordered after any later transaction.
func (c *listCheck) addRealTime() {
	var done []int
	for i, t := range c.history {
		if t.Fate == linear.Done {
			done = append(done, i)
		}
	}
	slices.SortFunc(done, func(a, b int) int { return int(c.history[a].Return - c.history[b].Return) })
	first := len(c.graph)
	c.graph = append(c.graph, make(graph, len(done))...)
	for moment, i := range done {
		c.graph.add(i, first+moment, "time")
		if moment > 0 {
			c.graph.add(first+moment-1, first+moment, "time")
		}
	}
	for i, t := range c.history {
		replies, _ := slices.BinarySearchFunc(done, t.Call, func(a int, call time.Duration) int { return int(c.history[a].Return - call) })
		if replies > 0 {
			c.graph.add(first+replies-1, i, "time")
		}
	}
}

// describe prints the transactions of a cycle, each with the edge that leads to the next.
func (c *listCheck) describe(cycle []edge) string {
	var b strings.Builder
	for _, e := range cycle {
		if e.from < len(c.history) {
			fmt.Fprintf(&b, "\n%s\n  comes before (%s)", c.history[e.from], e.why)
		}
	}
	return b.String() + " the first transaction"
}
