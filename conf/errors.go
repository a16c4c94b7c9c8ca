package conf

import "strings"

// Error says which setting was refused and what it should have been. Load and
// Validate join one for each mistake they find.
type Error struct {
	Setting  string // name in the table, or the unknown name as it was written; empty: a line that belongs to none
	Value    string // what was given; empty for an unknown name and for a secret
	Source   string // "--listen", "RONDO_LISTEN", "rondo.yaml:3"; empty in Validate
	Expected string // what would have been taken
	Meant    string // for an unknown name: the closest known one, or empty
	Unknown  bool   // no setting has this name
}

func (e *Error) Error() string {
	var b strings.Builder
	if e.Source != "" {
		b.WriteString(e.Source + ": ")
	}
	if e.Unknown {
		b.WriteString(`unknown setting "` + e.Setting + `"; expected `)
		if e.Expected != "" {
			b.WriteString(e.Expected)
		} else {
			b.WriteString("a name listed in docs/configuration.md")
		}
		if e.Meant != "" {
			b.WriteString(`; did you mean "` + e.Meant + `"?`)
		}
		return b.String()
	}
	if e.Setting != "" {
		b.WriteString("setting " + e.Setting)
		if e.Value != "" {
			b.WriteString(` = "` + e.Value + `"`)
		}
		b.WriteString(": ")
	}
	b.WriteString("expected " + e.Expected)
	if e.Meant != "" {
		b.WriteString(`; did you mean "` + e.Meant + `"?`)
	}
	return b.String()
}

// Closest returns the known name with the least edit distance to name, or ""
// when none is near enough to be what was meant.
func Closest(name string, known []string) string {
	best, bestDistance := "", min(len(name)/3+1, 4)+1
	if len(name) <= 4 {
		bestDistance = 2 // two edits turn a short word into another: home, name
	}
	for _, k := range known {
		if d := editDistance(name, k); d < bestDistance {
			best, bestDistance = k, d
		}
	}
	return best
}

// editDistance counts the insertions, deletions, replacements and swaps of
// neighbours that turn a into b (optimal string alignment).
func editDistance(a, b string) int {
	before, above, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range above {
		above[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			cost := 1
			if a[i-1] == b[j-1] {
				cost = 0
			}
			row[j] = min(above[j]+1, row[j-1]+1, above[j-1]+cost)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, above, row = above, row, before
	}
	return above[len(b)]
}
