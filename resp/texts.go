package resp

import (
	_ "embed"
	"strings"
)

//go:embed texts.txt
var textFile string

// texts has the entries of texts.txt by the name that the file uses, such as
// "client kill". The head of the file describes its format.
var texts = indexTexts(textFile)

// text is the prose about one command.
type text struct {
	summary    string
	complexity string
	extra      string // the indented lines
}

// change is an entry of a command's history.
type change struct{ version, what string }

func indexTexts(file string) map[string]text {
	index := make(map[string]text, strings.Count(file, " | ")/2)
	for file != "" {
		var line string
		line, file, _ = strings.Cut(file, "\n")
		if line == "" || line[0] == '#' {
			continue
		}
		var t text
		name, cells, _ := strings.Cut(line, " | ")
		t.summary, t.complexity, _ = strings.Cut(cells, " | ")
		below := file
		for strings.HasPrefix(file, " ") {
			_, file, _ = strings.Cut(file, "\n")
		}
		t.extra = below[:len(below)-len(file)]
		index[name] = t
	}
	return index
}

func (c *Command) text() text { return texts[strings.Replace(c.Name, "|", " ", 1)] }

// labelled returns the indented line with that label; "" if there is none.
func (t text) labelled(label string) string {
	for line := range strings.Lines(t.extra) {
		if l, what := cutLabel(line); l == label {
			return what
		}
	}
	return ""
}

// history returns the indented lines whose label is a version.
func (t text) history() (changes []change) {
	for line := range strings.Lines(t.extra) {
		if label, what := cutLabel(line); label != "" && '0' <= label[0] && label[0] <= '9' {
			changes = append(changes, change{label, what})
		}
	}
	return changes
}

func cutLabel(line string) (label, what string) {
	label, what, _ = strings.Cut(strings.TrimSpace(line), ": ")
	return label, what
}
