package lint

import (
	"go/ast"
	"maps"
	"regexp"
	"testing"
)

// TestRetriedCodesRefuseWholeConnections confines the errors after which libraries resend a whole pipeline to the places that refuse
// every write of a connection. See docs/design/libraries.md#errors-that-libraries-retry.
func TestRetriedCodesRefuseWholeConnections(t *testing.T) {
	allowed := map[string]bool{
		"node/startup.go: CLUSTERDOWN ":             true,
		"node/startup.go: LOADING ":                 true,
		"resp/errors.go: ERR max number of clients": true,
		"server/role.go: READONLY ":                 true,
	}
	retried := regexp.MustCompile(`^((BUSY|CLUSTERDOWN|LOADING|MASTERDOWN|NOREPLICAS|READONLY|TRYAGAIN) |ERR max number of clients)`)
	found := map[string]bool{}
	for _, f := range repositoryFiles(t) {
		if !f.isGo() || f.isTest() || matchAny([]string{"test/..."}, f.dir()) {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if code := retried.FindString(textOf(n)); code != "" {
				found[f.name+": "+code] = true
			}
			return true
		})
	}
	if !maps.Equal(found, allowed) {
		t.Errorf("errors that libraries retry are in\n%v, want\n%v\nrefuse a single command with UNAVAILABLE or OVERLOADED", found, allowed)
	}
}
