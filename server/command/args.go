package command

import (
	"math"

	"github.com/rondokv/rondo/resp"
)

// IsWord reports whether an argument is an option's name, given in lower-case letters. As in Redis, whose arguments end
// here at their first NUL byte as C's strings do, what follows one does not count.
func IsWord(arg []byte, word string) bool {
	if len(arg) != len(word) && (len(arg) < len(word) || arg[len(word)] != 0) {
		return false
	}
	for i := range len(word) {
		if arg[i]|0x20 != word[i] {
			return false
		}
	}
	return true
}

// ParseTwoInts reads two integers, such as the ends of a range or the arguments of LIMIT.
func ParseTwoInts(first, second []byte) (a, b int64, ok bool) {
	a, okA := resp.ParseInt(first)
	b, okB := resp.ParseInt(second)
	return a, b, okA && okB
}

// DeadlineForm says how an argument tells a time.
type DeadlineForm uint8

// The forms of a deadline.
const (
	NoDeadline   DeadlineForm = iota
	AfterSeconds              // EX
	AfterMillis               // PX
	AtSeconds                 // EXAT
	AtMillis                  // PXAT
)

// Relative reports whether the time counts from now.
func (f DeadlineForm) Relative() bool { return f == AfterSeconds || f == AfterMillis }

// Seconds reports whether the unit is seconds, not milliseconds.
func (f DeadlineForm) Seconds() bool { return f == AfterSeconds || f == AtSeconds }

// DeadlineWord reads the name of an expiry option.
func DeadlineWord(arg []byte) DeadlineForm {
	switch {
	case IsWord(arg, "ex"):
		return AfterSeconds
	case IsWord(arg, "px"):
		return AfterMillis
	case IsWord(arg, "exat"):
		return AtSeconds
	case IsWord(arg, "pxat"):
		return AtMillis
	}
	return NoDeadline
}

// Deadline is an expiry as an argument gives it.
type Deadline struct {
	Form DeadlineForm
	Ms   int64 // ms
}

// ParseDeadline reads the time of an expiry option of the command of that name. It is positive and fits int64 in ms.
func ParseDeadline(form DeadlineForm, arg []byte, command string) (Deadline, resp.Error) {
	n, ok := resp.ParseInt(arg)
	if !ok {
		return Deadline{}, resp.ErrNotInteger
	}
	if n <= 0 || (form.Seconds() && n > math.MaxInt64/1000) {
		return Deadline{}, resp.InvalidExpire(command)
	}
	if form.Seconds() {
		n *= 1000
	}
	return Deadline{Form: form, Ms: n}, ""
}

// At returns when the deadline is in ms since the Unix epoch, 0 for none; false when that is beyond int64.
func (d Deadline) At(now int64) (int64, bool) {
	if !d.Form.Relative() {
		return d.Ms, true
	}
	if d.Ms > math.MaxInt64-now {
		return 0, false
	}
	return d.Ms + now, true
}

// ExpiryOption is the expiry option of SET and GETEX: EX, PX, EXAT or PXAT with a time, or another word in their place. The same option may
// come again, and then the last time counts.
type ExpiryOption struct {
	Form  DeadlineForm
	time  []byte
	Other bool
}

// Take reads the option from the start of args, and returns how many arguments it has. It returns 0 for any other argument, and for an
// option that conflicts with an earlier option. other is KEEPTTL or PERSIST.
func (e *ExpiryOption) Take(args [][]byte, other string) int {
	switch f := DeadlineWord(args[0]); {
	case f != NoDeadline && !e.Other && (e.Form == NoDeadline || e.Form == f) && len(args) > 1:
		e.Form, e.time = f, args[1]
		return 2
	case e.Form == NoDeadline && IsWord(args[0], other):
		e.Other = true
		return 1
	}
	return 0
}

// Deadline parses the argument of the option. The error names the command.
func (e *ExpiryOption) Deadline(command string) (Deadline, resp.Error) {
	if e.Form == NoDeadline {
		return Deadline{}, ""
	}
	return ParseDeadline(e.Form, e.time, command)
}
