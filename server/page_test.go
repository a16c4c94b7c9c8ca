package server

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestCommandsPage checks that docs/commands.md lists every served command once, and no other.
func TestCommandsPage(t *testing.T) {
	page, err := os.ReadFile("../docs/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(page), "\n## Served\n")
	served, _, found := strings.Cut(rest, "\n## Refused\n")
	if !found {
		t.Fatal("the page has no sections Served and Refused")
	}
	var listed, want []string
	for line := range strings.Lines(served) {
		if !strings.HasPrefix(line, "| ") {
			continue
		}
		for _, m := range regexp.MustCompile("`([A-Z_.-]+)`").FindAllStringSubmatch(line, -1) {
			listed = append(listed, strings.ToLower(m[1]))
		}
	}
	for _, c := range newTable(t).listed {
		want = append(want, c.Name)
	}
	slices.Sort(listed)
	slices.Sort(want)
	if !slices.Equal(listed, want) {
		t.Errorf("the page lists\n%v\nand served are\n%v", listed, want)
	}
}
