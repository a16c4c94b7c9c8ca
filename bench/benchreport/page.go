package benchreport

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

// Block is the part of a page that one measurement writes.
type Block struct {
	Name string // in the comments, and of the chart's file
	Text string // Markdown that ends with a newline

	Title string                                // of the chart
	Draw  func(w io.Writer, title string) error // nil = no chart
}

// Page is a file to be written, with a directory for its pictures.
type Page struct {
	path     string
	pictures string
}

// NewPage makes sure that a page can be written to path, before anybody measures for a quarter of an hour.
func NewPage(path string) (Page, error) {
	p := Page{path: path, pictures: strings.TrimSuffix(path, filepath.Ext(path))}
	if p.pictures == path {
		return p, fmt.Errorf("write the page of benchmarks: %s has no extension such as .md", path)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return p, fmt.Errorf("write the page of benchmarks: %w", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil // Write creates it
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return p, fmt.Errorf("write the page of benchmarks: %w", err)
	}
	return p, nil
}

// Write replaces a block and its chart, and leaves the rest of the page as it is. A block that the page lacks is appended.
func (p Page) Write(b Block) error {
	old, err := os.ReadFile(p.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read the page of benchmarks: %w", err)
	}
	before, after, ok := around(string(old), b.Name)
	if !ok {
		return fmt.Errorf("%s: the comments that begin and end the block %q do not match", p.path, b.Name)
	}
	if b.Draw != nil {
		if err := p.draw(b); err != nil {
			return fmt.Errorf("draw the chart %q: %w", b.Name, err)
		}
		b.Text += fmt.Sprintf("\n![%s](%s/%s.svg)\n", b.Title, url.PathEscape(filepath.Base(p.pictures)), b.Name)
	}
	return os.WriteFile(p.path, []byte(before+b.Text+"\n"+after), 0o644) // the empty line ends a Markdown table
}

// around returns the page before and after the text of a block, including the block's comments.
func around(page, name string) (before, after string, ok bool) {
	begin, end := fmt.Sprintf("<!-- begin %s -->\n", name), fmt.Sprintf("<!-- end %s -->", name)
	before, rest, found := strings.Cut(page, begin)
	if !found {
		return fmt.Sprintf("%s\n## %s\n\n%s", page, name, begin), end + "\n", !strings.Contains(page, end)
	}
	_, after, ok = strings.Cut(rest, end)
	return before + begin, end + after, ok
}

func (p Page) draw(b Block) error {
	var svg bytes.Buffer
	if err := b.Draw(&svg, b.Title); err != nil {
		return err
	}
	if err := os.MkdirAll(p.pictures, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(p.pictures, b.Name+".svg"), svg.Bytes(), 0o644)
}
