package help

import (
	"regexp"
	"strings"
	"unicode/utf8"
)

// page collects lines of a limited width.
type page struct {
	width int
	out   strings.Builder
}

// row is a command or a flag in the table with the title.
type row struct{ title, name, text string }

func (p *page) line(text string) { p.out.WriteString(strings.TrimRight(text, " ") + "\n") }

func (p *page) title(text string) { p.line("\n" + text + ":") }

func (p *page) fits(line string) bool {
	return utf8.RuneCountInString(strings.TrimRight(line, " ")) <= p.width
}

// piece is text up to a place where a line may end: a space, or a separator in a list of values.
var piece = regexp.MustCompile(`(,\d|[^ |,])*[|,]? ?`)

// fill writes text after the start of a line, and indents the further lines.
func (p *page) fill(start string, indent int, text string) {
	line := start
	for i, next := range piece.FindAllString(strings.Join(strings.Fields(text), " "), -1) {
		if i > 0 && !p.fits(line+next) {
			p.line(line)
			line = strings.Repeat(" ", indent)
		}
		line += next
	}
	p.line(line)
}

// firstCell is the indentation of a line, with the first column if the line belongs to a table.
var firstCell = regexp.MustCompile(`^ +(\S.*?  +)?`)

// text writes paragraphs and indented lines.
func (p *page) text(text string) {
	paragraph := ""
	flush := func() {
		if paragraph != "" {
			p.fill("", 0, paragraph)
		}
		paragraph = ""
	}
	for line := range strings.SplitSeq(text, "\n") {
		if line != "" && line[0] != ' ' {
			paragraph += " " + line
			continue
		}
		flush()
		if p.fits(line) || strings.HasPrefix(strings.TrimSpace(line), "rondo ") {
			p.command(line)
			continue
		}
		start := firstCell.FindString(line)
		p.fill(start, len(start), line[len(start):])
	}
	flush()
}

// shellPiece is a word of a shell with its quotes, or a flag with its value.
var shellPiece = regexp.MustCompile(`(--[\w.-]+ \b)?('[^']*'|"[^"]*"|\S)+`)

// command writes a line of a shell. A broken line can still be pasted.
func (p *page) command(line string) {
	if p.fits(line) {
		p.line(line)
		return
	}
	if code, comment, found := strings.Cut(line, " # "); found {
		above := &page{width: p.width - len("  # ")}
		above.text(strings.TrimSpace(comment))
		for text := range strings.Lines(above.out.String()) {
			p.out.WriteString("  # " + text)
		}
		if strings.TrimSpace(code) != "" {
			p.command(code)
		}
		return
	}
	part := "  "
	for i, word := range shellPiece.FindAllString(line, -1) {
		if i > 0 && word != `\` && !p.fits(part+word+` \`) {
			p.line(part + `\`)
			part = "    "
		}
		part += word + " "
	}
	p.line(part)
}

// tables writes rows whose texts start in one column. A name that is too long for that has its own line.
func (p *page) tables(rows []row) {
	const margins = 4 // before and after a name
	column := 2 * margins
	for _, r := range rows {
		if n := len(r.name) + margins; n <= p.width*3/8 {
			column = max(column, n)
		}
	}
	for i, r := range rows {
		if i == 0 || r.title != rows[i-1].title {
			p.title(r.title)
		}
		start := "  " + r.name
		if len(r.name)+margins > column {
			p.fill("  ", 6, r.name)
			start = ""
		}
		p.fill(start+strings.Repeat(" ", column-len(start)), column, r.text)
	}
}
