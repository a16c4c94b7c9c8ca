package stats

import (
	"fmt"
	"strconv"
	"strings"
)

// InfoWriter builds the text of INFO and CLUSTER INFO. Each line is name:value and ends with CR LF; an empty line separates
// sections.
type InfoWriter struct {
	b strings.Builder
}

// String returns the text so far.
func (w *InfoWriter) String() string { return w.b.String() }

// Section begins a section.
func (w *InfoWriter) Section(title string) {
	if w.b.Len() > 0 {
		w.b.WriteString("\r\n")
	}
	w.b.WriteString("# " + title + "\r\n")
}

// Text writes a line. Line breaks in value are replaced, since they would look like further fields.
func (w *InfoWriter) Text(name, value string) {
	if strings.ContainsAny(value, "\r\n") {
		value = strings.NewReplacer("\r", " ", "\n", " ").Replace(value)
	}
	w.b.WriteString(name)
	w.b.WriteByte(':')
	w.b.WriteString(value)
	w.b.WriteString("\r\n")
}

// Int writes a number.
func (w *InfoWriter) Int(name string, n int64) { w.Text(name, strconv.FormatInt(n, 10)) }

// Uint writes an unsigned number.
func (w *InfoWriter) Uint(name string, n uint64) { w.Text(name, strconv.FormatUint(n, 10)) }

// Bool writes 1 or 0.
func (w *InfoWriter) Bool(name string, b bool) {
	if b {
		w.Text(name, "1")
	} else {
		w.Text(name, "0")
	}
}

// Float writes a number with a fixed number of decimals.
func (w *InfoWriter) Float(name string, f float64, decimals int) {
	w.Text(name, strconv.FormatFloat(f, 'f', decimals, 64))
}

// Bytes writes a size twice: as a number, and under name_human in a form for people.
func (w *InfoWriter) Bytes(name string, n int64) {
	w.Int(name, n)
	w.Text(name+"_human", HumanBytes(n))
}

// HumanBytes formats a size as Redis does: 999B, 1.00K, 23.54G.
func HumanBytes(n int64) string {
	if n < 1024 {
		return fmt.Sprintf("%dB", n)
	}
	f, unit := float64(n)/1024, 0
	for ; f >= 1024 && unit < 4; unit++ {
		f /= 1024
	}
	return fmt.Sprintf("%.2f%c", f, "KMGTP"[unit])
}
