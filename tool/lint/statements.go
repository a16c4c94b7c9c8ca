package lint

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/token"
	"os/exec"
	"slices"
	"strings"
)

// denseStatements finds the lines of a Go file that take several steps at once. A line has at most one finding.
func denseStatements(f source) (found []Finding) {
	conditions := map[int]int{} // by line
	assigns := func(n ast.Node, values []ast.Expr) {
		if len(values) >= 3 {
			found = append(found, f.at(n.Pos(), "assignments", "%d assignments in one statement; write one on each line", len(values)))
		}
	}
	ast.Inspect(f.ast, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.IfStmt:
			if assignsField(n.Init) {
				found = append(found, f.at(n.Init.Pos(), "header", "a field is assigned in the header of an if; assign it on the line before"))
			}
		case *ast.AssignStmt:
			assigns(n, n.Rhs)
		case *ast.ValueSpec:
			assigns(n, n.Values)
		case *ast.BinaryExpr:
			for _, operand := range simpleConditions(n) {
				line := f.fset.Position(operand.Pos()).Line
				conditions[line]++
				if conditions[line] == 4 {
					found = append(found, f.at(operand.Pos(), "conditions", "four or more conditions on one line; give some of them a name"))
				}
			}
		}
		return true
	})
	slices.SortStableFunc(found, func(a, b Finding) int { return a.Line - b.Line })
	return slices.CompactFunc(found, func(a, b Finding) bool { return a.Line == b.Line })
}

func assignsField(s ast.Stmt) bool {
	switch s := s.(type) {
	case *ast.AssignStmt:
		return slices.ContainsFunc(s.Lhs, isField)
	case *ast.IncDecStmt:
		return isField(s.X)
	}
	return false
}

// isField reports whether e is a field, or an element of a field.
func isField(e ast.Expr) bool {
	switch e := ast.Unparen(e).(type) {
	case *ast.SelectorExpr:
		return true
	case *ast.IndexExpr:
		return isField(e.X)
	}
	return false
}

// simpleConditions returns the operands of && or || that contain neither operator.
func simpleConditions(e *ast.BinaryExpr) []ast.Expr {
	if !joinsConditions(e) {
		return nil
	}
	return slices.DeleteFunc([]ast.Expr{e.X, e.Y}, func(operand ast.Expr) bool {
		return slices.ContainsFunc(slices.Collect(ast.Preorder(operand)), joinsConditions)
	})
}

func joinsConditions(n ast.Node) bool {
	e, ok := n.(*ast.BinaryExpr)
	return ok && (e.Op == token.LAND || e.Op == token.LOR)
}

// codeLine is a line of a file, without its indentation and its alignment.
type codeLine struct{ file, text string }

func newCodeLine(file, text string) codeLine {
	return codeLine{file: file, text: strings.Join(strings.Fields(text), " ")}
}

// newDenseStatements finds the dense statements on lines that the given commit of the repository at root does not have.
// Lines are compared by their text, so a line that has moved is old, also in another file. A further copy of a line is new.
func newDenseStatements(root, commit string, files []source) ([]Finding, error) {
	old, err := committedLines(root, commit)
	if err != nil {
		return nil, err
	}
	var found []Finding
	var texts []string // of the lines in found
	for _, f := range files {
		if !f.isGo() {
			continue
		}
		lines := strings.Split(string(f.text), "\n")
		for _, finding := range denseStatements(f) {
			line := newCodeLine(f.name, lines[finding.Line-1])
			if old[line] > 0 {
				old[line]--
				continue
			}
			found = append(found, finding)
			texts = append(texts, line.text)
		}
	}
	// The remaining old lines have left their files, and each excuses one arrival.
	left := map[string]int{}
	for line, count := range old {
		left[line.text] += count
	}
	var fresh []Finding
	for i, finding := range found {
		if left[texts[i]] > 0 {
			left[texts[i]]--
			continue
		}
		fresh = append(fresh, finding)
	}
	return fresh, nil
}

// committedLines counts the lines of a commit's Go files.
func committedLines(root, commit string) (map[codeLine]int, error) {
	cmd := exec.Command("git", "grep", "--null", "--no-color", "--no-line-number", "--no-column", "-e", "", commit, "--", "*.go")
	cmd.Dir = root
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("read commit %s, which needs the git history: %w: %s", commit, err, stderr.Bytes())
	}
	counts := map[codeLine]int{}
	for line := range strings.Lines(string(out)) {
		file, text, _ := strings.Cut(strings.TrimPrefix(line, commit+":"), "\x00")
		counts[newCodeLine(file, text)]++
	}
	return counts, nil
}
