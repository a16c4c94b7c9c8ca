package linear

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Verb is what an operation does to the state of its key. A state is text: a value, a number, or the elements or balances with commas between them.
// A key that does not exist has the empty state.
type Verb string

// Verbs, with their replies.
const (
	Read     Verb = "read"     // returns the state
	Write    Verb = "write"    // stores Value; OK
	Swap     Verb = "swap"     // stores Value if the state is Old; 1 or 0
	Add      Verb = "add"      // adds Amount; the sum
	Acquire  Verb = "acquire"  // stores Value if the lock is free; OK or nothing
	Release  Verb = "release"  // frees the lock if it has Value; 1 or 0
	Push     Verb = "push"     // appends Value; the length
	Pop      Verb = "pop"      // removes the first element; that element or nothing
	Transfer Verb = "transfer" // moves Amount between two accounts; all balances
	Commit   Verb = "commit"   // an EXEC that stores the balances Value, after WATCH and a read of Old; OK
)

// Fate is what a client knows of its operation.
type Fate string

// Fates.
const (
	Done    Fate = "done"
	Unknown Fate = "unknown"
	Refused Fate = "refused"
)

// Accounts is the number of accounts in a group.
const Accounts = 3

// Op is one operation of a history. Call and Return are read from one monotonic clock.
type Op struct {
	Client, Node int
	Verb         Verb
	Value, Old   string `json:",omitempty"`
	Amount       int    `json:",omitempty"`
	From, To     int    `json:",omitempty"`
	Call, Return time.Duration
	Fate         Fate
	Reply        string
}

func (o Op) String() string {
	var args string
	switch o.Verb {
	case Add:
		args = strconv.Itoa(o.Amount)
	case Transfer:
		args = fmt.Sprintf("%d from %d to %d", o.Amount, o.From, o.To)
	default:
		args = strings.TrimSpace(o.Old + " " + o.Value)
	}
	return fmt.Sprintf("%s(%s) at node %d: %s %q", o.Verb, args, o.Node, o.Fate, o.Reply)
}

// apply is what a single Redis server would do.
func (o Op) apply(state string) (next, reply string) {
	switch o.Verb {
	case Read:
		return state, state
	case Write:
		return o.Value, "OK"
	case Swap:
		if state == o.Old {
			return o.Value, "1"
		}
		return state, "0"
	case Add:
		next = strconv.Itoa(number(state) + o.Amount)
		return next, next
	case Acquire:
		if state == "" {
			return o.Value, "OK"
		}
		return state, ""
	case Release:
		if state == o.Value {
			return "", "1"
		}
		return state, "0"
	case Push:
		next = strings.TrimPrefix(state+","+o.Value, ",")
		return next, strconv.Itoa(strings.Count(next, ",") + 1)
	case Pop:
		reply, next, _ = strings.Cut(state, ",")
		return next, reply
	case Transfer:
		next = o.Moved(state)
		return next, next
	case Commit:
		if state == o.Old {
			return o.Value, "OK"
		}
		return state, "aborted"
	}
	panic("unknown verb " + o.Verb)
}

// Moved returns the balances after the operation's transfer. An account that does not exist has the balance 0.
func (o Op) Moved(balances string) string {
	var each [Accounts]string
	copy(each[:], strings.Split(balances, ","))
	each[o.From] = strconv.Itoa(number(each[o.From]) - o.Amount)
	each[o.To] = strconv.Itoa(number(each[o.To]) + o.Amount)
	return strings.TrimRight(strings.Join(each[:], ","), ",")
}

func number(text string) int {
	n, _ := strconv.Atoi(text) // 0 for a missing key; the read that returned other text fails the check
	return n
}

// Flatten turns a RESP2 reply into the form of a state: its values with commas between them, and without missing values at the end.
// No value may be empty, or contain a line break.
func Flatten(reply []byte) string {
	var values []string
	lines := strings.Split(strings.TrimSuffix(string(reply), "\r\n"), "\r\n")
	for i := 0; i < len(lines); i++ {
		switch line := lines[i]; {
		case line == "$-1":
			values = append(values, "")
		case line[0] == '$':
			i++
			values = append(values, lines[i])
		case line[0] != '*':
			values = append(values, line[1:])
		}
	}
	return strings.TrimRight(strings.Join(values, ","), ",")
}
