package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"
)

// progressLine shows the state of long work. On a terminal it redraws one line. Elsewhere it prints a line when the step changes, and
// otherwise every few seconds if the text has changed. It is safe for concurrent use. Errors of the writer are ignored, since no result
// depends on them.
type progressLine struct {
	w       io.Writer
	columns int // of the terminal; 0 if w is none

	mu         sync.Mutex
	step, text string
	shown      time.Time
	drawn      bool // the terminal's last line is a progress line
}

// newProgressLine returns a line that writes to w.
func newProgressLine(w io.Writer) *progressLine {
	l := &progressLine{w: w}
	if f, ok := w.(*os.File); ok {
		l.columns, _, _ = term.GetSize(int(f.Fd()))
	}
	return l
}

// show reports the present step and its figures.
func (l *progressLine) show(step, figures string) {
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

// say prints a message that stays.
func (l *progressLine) say(text string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clearLocked()
	_, _ = fmt.Fprintln(l.w, text)
}

// end removes the line from the terminal.
func (l *progressLine) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.clearLocked()
}

func (l *progressLine) clearLocked() {
	if l.drawn {
		_, _ = io.WriteString(l.w, "\r\x1b[K")
		l.drawn, l.text = false, ""
	}
}

// percent returns a bar and a share.
func percent(done, total int64) string {
	done, total = max(done, 0), max(total, done, 1)
	return fmt.Sprintf("%s %d%%", bar(uint64(done), uint64(total)), 100*done/total)
}

// bar draws a progress bar.
func bar[N int | uint64](done, all N) string {
	const width = 30
	full := int(width * min(done, all) / max(all, 1))
	return "[" + strings.Repeat("#", full) + strings.Repeat(".", width-full) + "]"
}
