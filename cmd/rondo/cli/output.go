package cli

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"text/tabwriter"
	"time"

	"golang.org/x/term"
)

// ProgressLine shows the state of long work. On a terminal it redraws one line. Elsewhere it prints a line when the step changes, and
// otherwise every few seconds if the text has changed. It is safe for concurrent use. Errors of the writer are ignored, since no result
// depends on them.
type ProgressLine struct {
	w       io.Writer
	columns int // of the terminal; 0 if w is none

	mu         sync.Mutex
	step, text string
	shown      time.Time
	drawn      bool // the terminal's last line is a progress line
}

// NewProgressLine returns a line that writes to w.
func NewProgressLine(w io.Writer) *ProgressLine {
	l := &ProgressLine{w: w}
	if f, ok := w.(*os.File); ok {
		l.columns, _, _ = term.GetSize(int(f.Fd()))
	}
	return l
}

// Show reports the present step and its figures.
func (l *ProgressLine) Show(step, figures string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	every, text := 5*time.Second, step+": "+figures
	if l.columns > 0 {
		every = 200 * time.Millisecond
	}
	if text == l.text || step == l.step && time.Since(l.shown) < every {
		return
	}
	if l.columns <= 0 {
		_, _ = fmt.Fprintln(l.w, text)
	} else {
		_, _ = fmt.Fprintf(l.w, "\r\x1b[K%.*s", l.columns-1, text)
		l.drawn = true
	}
	l.step, l.text, l.shown = step, text, time.Now()
}

// Say prints a message that stays.
func (l *ProgressLine) Say(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clearLocked()
	_, _ = fmt.Fprintln(l.w, text)
}

// End removes the line from the terminal.
func (l *ProgressLine) End() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clearLocked()
}

func (l *ProgressLine) clearLocked() {
	if l.drawn {
		_, _ = io.WriteString(l.w, "\r\x1b[K")
		l.drawn, l.text = false, ""
	}
}

// Percent returns a bar and a share.
func Percent(done, total int64) string {
	done, total = max(done, 0), max(total, done, 1)
	return fmt.Sprintf("%s %d%%", Bar(uint64(done), uint64(total)), 100*done/total)
}

// Bar draws a progress bar.
func Bar[N int | uint64](done, all N) string {
	const width = 30
	full := int(width * min(done, all) / max(all, 1))
	return "[" + strings.Repeat("#", full) + strings.Repeat(".", width-full) + "]"
}

// Aligned aligns the columns of a table whose cells are separated by tabs.
func Aligned(table string) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(t, table) // into a strings.Builder, which cannot fail
	_ = t.Flush()
	return b.String()
}

// OrDash returns a dash for an empty cell of a table.
func OrDash(text string) string { return cmp.Or(text, "-") }

// RestoreWarnings returns one line for each warning of a restore.
func RestoreWarnings(warnings []string) (text string) {
	for _, w := range warnings {
		text += "Warning: " + w + ".\n"
	}
	return text
}
