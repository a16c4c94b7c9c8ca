package lint

import (
	"fmt"
	"go/ast"
)

// headerCalls limits the if statements whose header begins with a call statement, as in "if s.settle(); s.failed".
// Such a call runs only for its effect, and a reader who skims the conditions misses it. The ceiling must equal the
// count, so that a removed call leaves no allowance for a new one.
func (r Rules) headerCalls(files []source) []Finding {
	n := 0
	for _, f := range files {
		if f.isGo() && !f.generated() {
			n += countHeaderCalls(f.ast)
		}
	}
	if n == r.HeaderCallCeiling {
		return nil
	}
	text := fmt.Sprintf("%d if headers hide a call: lower their ceiling of %d", n, r.HeaderCallCeiling)
	if n > r.HeaderCallCeiling {
		text = fmt.Sprintf("%d if headers hide a call, at most %d: put each new call on its own line; "+
			"to find them, pipe your diff to grep '^+.*if [^=]*); '", n, r.HeaderCallCeiling)
	}
	return []Finding{{File: houseFile, Rule: "header", Text: text}}
}

func countHeaderCalls(f *ast.File) (n int) {
	for node := range ast.Preorder(f) {
		if s, ok := node.(*ast.IfStmt); ok && isCall(s.Init) {
			n++
		}
	}
	return n
}

func isCall(s ast.Stmt) bool {
	e, ok := s.(*ast.ExprStmt)
	if ok {
		_, ok = ast.Unparen(e.X).(*ast.CallExpr)
	}
	return ok
}
