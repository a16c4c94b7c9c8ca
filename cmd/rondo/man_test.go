package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The commands and flags are taken from --help, which is what users see, and not from the tree that the pages are made of.
func TestManPagesCoverTheHelp(t *testing.T) {
	dir := t.TempDir()
	if code, _, errs := command(t, nil, "man", dir); code != 0 {
		t.Fatalf("rondo man: %s", errs)
	}
	subcommand, flag := regexp.MustCompile(`(?m)^  ([a-z][a-z-]*)  `), regexp.MustCompile(`(?m)^  (?:-\w, )?(--[\w.-]+)`)
	pages := 0
	var check func(path string)
	check = func(path string) {
		pages++
		page, err := os.ReadFile(filepath.Join(dir, strings.ReplaceAll(path, " ", "-")+".1"))
		if err != nil {
			t.Fatal(err)
		}
		_, help, _ := command(t, nil, append(strings.Fields(path)[1:], "--help")...)
		for _, argument := range regexp.MustCompile(`<[a-z-]+>`).FindAllString(help, -1) {
			if argument != "<command>" && !strings.Contains(string(page), argument) {
				t.Errorf("the page of %s lacks %s", path, argument)
			}
		}
		_, flags, _ := strings.Cut(help, "\nFlags:\n")
		for _, m := range flag.FindAllStringSubmatch(flags, -1) {
			if m[1] != "--help" && m[1] != "--version" && !strings.Contains(string(page), `\fB`+m[1]+`\fP`) {
				t.Errorf("the page of %s lacks %s", path, m[1])
			}
		}
		list, _, _ := strings.Cut(help[strings.Index(help, "\nUsage:\n"):], "\nFlags:\n")
		for _, m := range subcommand.FindAllStringSubmatch(list, -1) {
			check(path + " " + m[1])
		}
	}
	check("rondo")
	for file, want := range map[string]string{"rondo-server.1": `\fB--insecure\fP[=yes|no]`, "rondo.1": "Run a node"} {
		if page, err := os.ReadFile(filepath.Join(dir, file)); err != nil || !strings.Contains(string(page), want) {
			t.Errorf("%s lacks %q (%v)", file, want, err)
		}
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != pages {
		t.Errorf("%d pages for %d commands (%v)", len(files), pages, err)
	}
}
