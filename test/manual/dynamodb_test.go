//go:build blackbox

package manual

import (
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestDynamoDBExample(t *testing.T) {
	want := blocks(t, "dynamodb.md", "console")
	node := harness.StartRing(t, 3, harness.Options{}).Nodes[0]
	if got := replayAt(t, node.Forward, want); got != want {
		t.Errorf("the terminal shows:\n%s\nthe page shows:\n%s", got, want)
	}
}
