package lint

import (
	"go/ast"
	"go/token"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestTroubleshootingMessages checks that the product still has each message in the first column of docs/troubleshooting.md, and that
// each table is sorted.
func TestTroubleshootingMessages(t *testing.T) {
	page, err := os.ReadFile(repositoryRoot + "/docs/troubleshooting.md")
	if err != nil {
		t.Fatal(err)
	}
	texts := productTexts(t)
	count, previous := 0, ""
	for line := range strings.Lines(string(page)) {
		rest, isMessage := strings.CutPrefix(line, "| `")
		if !isMessage {
			previous = ""
			continue
		}
		message, _, _ := strings.Cut(rest, "`")
		if !canSay(texts, message) {
			t.Errorf("docs/troubleshooting.md quotes %q, which is in no string of the product", message)
		}
		if strings.ToLower(message) < previous {
			t.Errorf("docs/troubleshooting.md: %q belongs before %q", message, previous)
		}
		count, previous = count+1, strings.ToLower(message)
	}
	if count == 0 {
		t.Error("docs/troubleshooting.md quotes no message")
	}
}

func TestCanSay(t *testing.T) {
	texts := []string{"UNAVAILABLE", "%s need %d of %d replicas%s, %d reachable", "address % is in use"}
	for message, want := range map[string]bool{
		"UNAVAILABLE need 2 of 3 replicas, 1 reachable": true,
		"address ... is in use":                         true,
		"DOWN need 2 of 3 replicas, 1 reachable":        false,
		"UNAVAILABLE need 2 of 3 copies, 1 reachable":   false,
		"is in use ... address":                         false,
		"address ... reachable":                         false,
	} {
		if got := canSay(texts, message); got != want {
			t.Errorf("%q: %v, want %v", message, got, want)
		}
	}
}

// canSay reports whether one text has the words of a message in their order. Numbers and "..." stand for anything. Error codes at
// the start may come from other texts, because the product often adds them later.
func canSay(texts []string, message string) bool {
	if code := regexp.MustCompile(`^[A-Z]+ `).FindString(message); code != "" {
		isCode := func(text string) bool { return strings.HasPrefix(text+" ", code) }
		if slices.ContainsFunc(texts, isCode) && canSay(texts, message[len(code):]) {
			return true
		}
	}
	var parts []string
	for _, part := range regexp.MustCompile(`\.\.\.|\b\d+\b`).Split(message, -1) {
		if part = strings.Trim(part, " ,"); part != "" {
			parts = append(parts, part)
		}
	}
	return slices.ContainsFunc(texts, func(text string) (found bool) {
		for _, part := range parts {
			if _, text, found = strings.Cut(text, part); !found {
				return false
			}
		}
		return true
	})
}

// productTexts returns the string literals of the product, and its concatenations with % in place of each variable.
func productTexts(t *testing.T) (texts []string) {
	t.Helper()
	files := repositoryFiles(t)
	tools := []string{"bench/...", "test/sim/...", "test/...", "tool/lint/..."}
	for _, f := range files {
		if !f.isGo() || f.isTest() || matchAny(tools, f.dir()) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if text := textOf(n); text != "%" {
				texts = append(texts, text)
			}
			return true
		})
	}
	return texts
}

func textOf(n ast.Node) string {
	switch n := n.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(n.Value); err == nil {
			return text
		}
	case *ast.BinaryExpr:
		if n.Op == token.ADD {
			return textOf(n.X) + textOf(n.Y)
		}
	}
	return "%"
}
