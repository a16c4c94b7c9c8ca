package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// refresh writes each patch anew as the difference between the sources as they are and what it makes of them. Those that do not
// fit any more stay as they are and are named.
func refresh(ctx context.Context, o options, work string, patches []*patch) error {
	bad := 0
	for _, p := range patches {
		text, err := p.renew(ctx, o.root, work)
		if err == nil && !bytes.Equal(text, p.text) {
			fmt.Fprintf(o.out, "%s: written anew\n", p.name)
			err = os.WriteFile(filepath.Join(o.patches, p.name+patchSuffix), text, 0o644)
		}
		if err != nil {
			bad++
			fmt.Fprintf(o.out, "%s: %v\n", p.name, err)
		}
	}
	if bad > 0 {
		return fmt.Errorf("%d patches have to be mended by hand", bad)
	}
	return nil
}

// renew returns the patch against the sources at root.
func (p *patch) renew(ctx context.Context, root, work string) ([]byte, error) {
	// The diff is between a and b, so its names are those of a patch.
	changes, err := p.apply(ctx, root, filepath.Join(work, "b"))
	if err != nil {
		return nil, err
	}
	text := []byte(p.header)
	for _, c := range changes {
		if err := writeFile(filepath.Join(work, "a", c.file), c.before); err != nil {
			return nil, err
		}
		diff, err := output(ctx, work, nil, "git", "diff", "--no-index", "--no-color", "--no-ext-diff", "--no-prefix", "-U2",
			filepath.Join("a", c.file), filepath.Join("b", c.file))
		var exit *exec.ExitError
		if err != nil && (!errors.As(err, &exit) || exit.ExitCode() != 1) { // 1: they differ
			return nil, err
		}
		for line := range strings.Lines(string(diff)) {
			if !strings.HasPrefix(line, "index ") {
				text = append(text, line...)
			}
		}
	}
	if _, err := parsePatch(p.name, text); err != nil {
		return nil, fmt.Errorf("written anew: %w", err)
	}
	return text, nil
}
