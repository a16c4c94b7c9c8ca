package server

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/costtable"
)

var rewriteCosts = flag.Bool("rewrite-costs", false, "write the table of exceptions into docs/costs.md")

// costException is an entry of testdata/cost/exceptions.yaml, which explains the fields.
type costException struct {
	Title, When, Reason string
	Commands            map[string][]string
	Only                []string
}

// covers reports whether one of the exception's commands excuses an excess.
func (x *costException) covers(command string, e costExcess) bool {
	for _, choice := range x.Only {
		if !slices.ContainsFunc(strings.Split(choice, " or "), func(tag string) bool { return slices.Contains(e.tags, tag) }) {
			return false
		}
	}
	return command == "any" || strings.HasPrefix(e.command+" ", command+" ")
}

func reportExcesses(t *testing.T, key string, excesses []costExcess, exceptions []*costException) {
	for _, e := range excesses {
		excused := slices.ContainsFunc(exceptions, func(x *costException) bool {
			return slices.ContainsFunc(x.Commands[key], func(command string) bool { return x.covers(command, e) })
		})
		if !excused {
			t.Error(e)
		}
	}
}

func reportUnusedExceptions(t *testing.T, key string, excesses []costExcess, exceptions []*costException) {
	for _, x := range exceptions {
		for _, command := range x.Commands[key] {
			if !slices.ContainsFunc(excesses, func(e costExcess) bool { return x.covers(command, e) }) {
				t.Errorf("%s is no exception any more (%s): remove it from testdata/cost/exceptions.yaml, and run make docs", command, x.When)
			}
		}
	}
}

// title returns the first cell of the exception's row in the manual.
func (x *costException) title() string {
	if x.Title != "" {
		return x.Title
	}
	var names []string
	for _, commands := range x.Commands {
		for _, command := range commands {
			names = append(names, "`"+strings.ToUpper(strings.ReplaceAll(costtable.CommandName(command), "|", " "))+"`")
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), ", ")
}

// The manual's page ends with the table of exceptions.
func TestCostPage(t *testing.T) {
	const path, header = "../docs/costs.md", "| Commands | When | Cost |\n|---|---|---|\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	keys := readCostKeys(t)
	want, _, _ := strings.Cut(string(page), header)
	want += header
	for _, x := range costtable.ReadFile[costException](t, "testdata/cost/exceptions.yaml") {
		want += fmt.Sprintf("| %s | %s | %s |\n", x.title(), x.When, x.Reason)
		for name := range x.Commands {
			if !slices.ContainsFunc(keys, func(k *costtable.Key) bool { return k.Name == name }) {
				t.Errorf("an exception names the key %q, which is not in testdata/cost/commands.yaml", name)
			}
		}
	}
	if *rewriteCosts {
		if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if string(page) != want {
		t.Error("docs/costs.md is stale: run make docs")
	}
}
