package client_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// namesAlternative matches the reason of a refusal that names a command, a setting or another server.
var namesAlternative = regexp.MustCompile(`(is not supported by Rondo: |\(Rondo does not support [^;]+; ).*('rondo |[A-Z][A-Z.]{2}|' setting|Redis server|use a )`)

// TestEveryRefusalNamesAnAlternative sends the refused commands of the server's table, and those in the manual's table.
func TestEveryRefusalNamesAnAlternative(t *testing.T) {
	lines := []string{"SENTINEL MASTERS", "SCRIPT DEBUG YES", "XADD s IDMP p 1 * f v", "XADD s IDMPAUTO p * f v", "GEOSEARCH k BYPOLYGON 3 0 0 0 1 1 1"}
	for name, why := range server.Commands() {
		if why == "" {
			continue
		}
		words := strings.Split(name, "|")
		for !resp.Lookup(name).ArityOK(len(words)) {
			words = append(words, "x")
		}
		lines = append(lines, strings.Join(words, " "))
	}
	manual, err := os.ReadFile("../../../docs/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(manual), "| Commands that Rondo lacks |")
	table, _, _ = strings.Cut(table, "\n\n")
	lacking := 0
	for _, cell := range regexp.MustCompile(`(?m)^\|[^|]+`).FindAllString(table, -1) {
		for _, name := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(cell, -1) {
			lines = append(lines, name[1])
			lacking++
		}
	}
	if lacking < 30 {
		t.Errorf("found only %d commands in the manual", lacking)
	}
	c := servertest.NewServer(t).DialCluster()
	for _, line := range lines {
		if got := c.Do(strings.Fields(line)...); !got.IsError() || !namesAlternative.MatchString(got.Str) {
			t.Errorf("%s: %s", line, servertest.Show(got))
		}
	}
	c.Want("-ERR unknown subcommand 'nothing'. Try CLUSTER HELP.", "CLUSTER", "nothing")
}
