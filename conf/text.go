package conf

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// maxFileBytes bounds a configuration file.
const maxFileBytes = 1 << 20

// text is a configuration file as it is read: UTF-8, whatever editor has saved it.
type text struct {
	file  string   // its name without the directory
	lines []string // without their ends
	crlf  bool     // lines ended as on Windows
}

// readText reads a file that is UTF-8, or UTF-16 with a byte order mark.
func readText(file string) (text, error) {
	t, err := decodeFile(file)
	if err != nil {
		return text{}, err
	}
	for i, line := range t.lines {
		if !utf8.ValidString(line) {
			return text{}, t.errorAt(i, "text in UTF-8: the line has letters of another encoding. Save the file as UTF-8")
		}
	}
	return t, nil
}

// ReadLines returns the lines of a configuration file of another program, without their ends and without a byte order mark. UTF-16
// with a mark becomes UTF-8. The bytes of any other encoding stay as they are.
func ReadLines(file string) ([]string, error) {
	t, err := decodeFile(file)
	return t.lines, err
}

func decodeFile(file string) (text, error) {
	f, err := os.Open(file)
	if err != nil {
		return text{}, fmt.Errorf("configuration file: %w", err)
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxFileBytes+1))
	if err != nil {
		return text{}, fmt.Errorf("configuration file %s: %w", file, err)
	}
	if len(b) > maxFileBytes {
		return text{}, fmt.Errorf("configuration file %s: longer than %s", file, FormatSize(maxFileBytes))
	}
	whole, _, err := transform.String(unicode.BOMOverride(transform.Nop), string(b))
	if err != nil {
		return text{}, fmt.Errorf("configuration file %s: %w", file, err)
	}
	if strings.ContainsRune(whole, 0) {
		return text{}, fmt.Errorf("configuration file %s: not text: it has zero bytes, like a binary file or UTF-16 without a byte order mark. "+
			"Save the settings as UTF-8", file)
	}
	t := text{file: filepath.Base(file), crlf: strings.Contains(whole, "\r\n")}
	whole = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(whole)
	t.lines = strings.Split(whole, "\n")
	return t, nil
}

// source names line i, which counts from 0.
func (t text) source(i int) string { return fmt.Sprintf("%s:%d", t.file, i+1) }

func (t text) errorAt(i int, expected string) *Error {
	return &Error{Setting: t.settingAt(i), Source: t.source(i), Expected: expected}
}

// settingAt is the setting that line i belongs to, by how the lines above are indented; empty where there is none.
func (t text) settingAt(i int) string {
	var path []string // from the outermost key
	for indent := 1 << 20; i >= 0 && indent > 0; i-- {
		line := t.lines[i]
		key := strings.TrimLeft(line, " \t")
		if key == "" || key[0] == '#' || len(line)-len(key) >= indent {
			continue
		}
		indent = len(line) - len(key)
		if name, _, found := strings.Cut(key, ":"); found && key[0] != '-' {
			path = append([]string{strings.Trim(name, `'" `)}, path...)
		}
	}
	for n := len(path); n > 0; n-- {
		if s, ok := byName(strings.Join(path[:n], ".")); ok {
			return s.Name
		}
	}
	return ""
}
