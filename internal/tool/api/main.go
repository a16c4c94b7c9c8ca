package main

import (
	"bytes"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

//go:embed intended.txt
var intendedPackages string

func main() {
	release := flag.String("release", "010f5807,41b0ddc7,f3f76b0d,8cd55516,6b5f5ffb", "the commits whose public packages must stay compatible, oldest first, with commas")
	root := flag.String("root", "../../..", "the root of the repository")
	flag.Parse()
	err := check(*root, strings.Split(*release, ",")...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "api:", err)
		os.Exit(1)
	}
	fmt.Println("api: the public packages are compatible with", *release)
}

// check returns an error that lists the problems of the working tree at root.
func check(root string, releases ...string) error {
	ld := newLoader()
	current, err := ld.load(root)
	if err != nil {
		return err
	}
	var all []error
	for i, release := range releases {
		released, err := ld.loadCommit(root, release)
		if err != nil {
			return err
		}
		problems := compare(released, current)
		if i == len(releases)-1 {
			problems = append(problems, unintended(released, current, strings.Split(intendedPackages, "\n"))...)
		}
		if len(problems) > 0 {
			slices.Sort(problems)
			all = append(all, fmt.Errorf("the public packages differ from %s. Keep a replaced name as a deprecated wrapper.\n%s",
				release, strings.Join(problems, "\n")))
		}
	}
	return errors.Join(all...)
}

// loadCommit is load for a commit of the repository at root.
func (ld *loader) loadCommit(root, commit string) (_ publicPackages, err error) {
	dir, err := os.MkdirTemp("", "rondo-api-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	archive := filepath.Join(dir, "source.tar")
	_, err = run(root, "git", "archive", "--output", archive, commit)
	if err != nil {
		return nil, fmt.Errorf("read commit %s (in a shallow clone, run git fetch --unshallow first): %w", commit, err)
	}
	_, err = run(dir, "tar", "-xf", archive)
	if err != nil {
		return nil, err
	}
	return ld.load(dir)
}

// run returns the standard output of a program.
func run(dir, program string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0") // go list must choose files that go/types can read
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w: %s", cmd, err, &stderr)
	}
	return out, nil
}
