package main

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/backup/repository"
)

func TestUnquotedTime(t *testing.T) {
	for want, times := range map[string][]string{
		"quotes":              {"10 minutes ago", "2027-01-03 16:10:55", "16:10:55 2027-01-03", "4:10 pm", "16:10 UTC", "5m ago"},
		"name the repository": {"now x.rdb", "16:10 monday", "2027-01-03T16:10+01:00 x.rdb", "2027-01-03T16:10+01:00 first"},
	} {
		for _, text := range times {
			if code, _, errs := command(t, nil, strings.Fields("export --at "+text)...); code == 0 || !strings.Contains(errs, want) {
				t.Errorf("--at %s: status %d, %s", text, code, errs)
			}
		}
	}
}

func TestListOfRanges(t *testing.T) {
	if got := databasesText([]int{0, 1, 2, 4, 6, 7}); got != "databases 0-2, 4, 6-7" {
		t.Error(got)
	}
	if got := archivesText([]*repository.Archive{{Ring: "former"}, {Ring: "present", Live: true}}); strings.Contains(got, "former") || !strings.Contains(got, "present") {
		t.Error(got)
	}
}
