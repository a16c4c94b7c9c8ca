package compare

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
)

// Cause says how a key differs.
type Cause uint8

// The causes.
const (
	Missing    Cause = iota // only the source has the key
	Extra                   // only the target has the key
	Type                    // the types differ
	Value                   // the values differ, or the expiry times of hash fields
	Expiry                  // the expiry times differ
	Unreadable              // a module's type whose payloads differ or cannot be had
	causes
)

func (c Cause) String() string {
	return [...]string{"missing", "extra", "type", "value", "expiry", "unreadable"}[c]
}

// Difference is the first difference that was found in a key.
type Difference struct {
	DB     int
	Key    string
	Cause  Cause
	Detail string // for people; safe to print

	state uint64 // changes when the source's value does
}

func (d Difference) String() string {
	return fmt.Sprintf("db %d %s: %s", d.DB, quote(d.Key, 200), d.Detail)
}

// Listed is how many keys a Report names in each of its lists.
const Listed = 20

// Report is the result of a comparison. SCAN can return a key twice, and the key is then counted twice.
type Report struct {
	Keys        int64         // of the source that were compared
	Differing   int64         // keys, including the extra ones
	ByCause     [causes]int64 // the same keys, indexed by Cause
	Differences []Difference  // the first of them

	Changing     int64        // keys that were never equal, but changed between the comparisons
	ChangingKeys []Difference // the first of them

	Libraries          int      // function libraries of the source
	LibraryDifferences []string // one line for each library that differs
	Notes              []string // what could not be compared
}

// Differs reports whether a key or a library is known to differ. Changing keys do not count.
func (r Report) Differs() bool { return r.Differing > 0 || len(r.LibraryDifferences) > 0 }

// Equal reports whether all keys and libraries were found equal.
func (r Report) Equal() bool { return !r.Differs() && r.Changing == 0 }

// Write prints the report for people.
func (r Report) Write(w io.Writer) error {
	var b strings.Builder
	list := func(first []Difference, all int64) {
		for _, d := range first {
			fmt.Fprintf(&b, "  %s\n", d)
		}
		if more := all - int64(len(first)); more > 0 {
			fmt.Fprintf(&b, "  and %d more\n", more)
		}
	}
	fmt.Fprintf(&b, "Compared %s and %s. ", english.Plural(int(r.Keys), "key", "keys"), english.Plural(r.Libraries, "function library", "function libraries"))
	switch {
	case r.Differing > 0:
		var parts []string
		for cause, n := range r.ByCause {
			if n > 0 {
				parts = append(parts, fmt.Sprintf("%s %d", Cause(cause), n))
			}
		}
		fmt.Fprintf(&b, "%s (%s):\n", english.Plural(int(r.Differing), "key differs", "keys differ"), strings.Join(parts, ", "))
		list(r.Differences, r.Differing)
	case r.Changing > 0:
		b.WriteString("No key is known to differ.\n")
	default:
		b.WriteString("No key differs.\n")
	}
	if r.Changing > 0 {
		fmt.Fprintf(&b, "%s changing and could not be compared. Stop the writes, and compare again:\n", english.Plural(int(r.Changing), "key kept", "keys kept"))
		list(r.ChangingKeys, r.Changing)
	}
	if n := len(r.LibraryDifferences); n > 0 {
		fmt.Fprintf(&b, "%s:\n  %s\n", english.Plural(n, "function library differs", "function libraries differ"), strings.Join(r.LibraryDifferences, "\n  "))
	}
	for _, note := range r.Notes {
		fmt.Fprintln(&b, note)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// quote returns up to limit bytes of a name or value in a form that is safe to print, and that redis-cli accepts.
func quote[T string | []byte](text T, limit int) string {
	out := []byte{'"'}
	for _, c := range []byte(text[:min(len(text), limit)]) {
		switch {
		case c == '"' || c == '\\':
			out = append(out, '\\', c)
		case c < ' ' || c > '~':
			out = fmt.Appendf(out, `\x%02x`, c)
		default:
			out = append(out, c)
		}
	}
	if out = append(out, '"'); len(text) > limit {
		out = append(out, "... ("+strconv.Itoa(len(text))+" bytes)"...)
	}
	return string(out)
}

// short quotes an element or a value.
func short[T string | []byte](text T) string { return quote(text, 40) }

// contrast describes something that the two sides have in different forms.
func contrast(subject string, source, target any) string {
	return fmt.Sprintf("%s is %v at the source and %v at the target", subject, source, target)
}

// only describes something that one side lacks.
func only(subject string, atSource bool) string {
	if atSource {
		return subject + " is missing at the target"
	}
	return subject + " exists only at the target"
}
