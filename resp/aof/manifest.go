package aof

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// MaxManifestBytes is the size of the largest manifest that ParseManifest accepts. Redis writes a few lines.
const MaxManifestBytes = 1 << 20

// Manifest names the files of a multi-part AOF. The names have no directory.
type Manifest struct {
	Base       string   // empty if the increments start from an empty server
	Increments []string // in the order of their commands
	History    []string // files that the base has replaced; they are not loaded
}

// Files returns the names of the files to load, in order.
func (m Manifest) Files() []string {
	if m.Base == "" {
		return m.Increments
	}
	return append([]string{m.Base}, m.Increments...)
}

// IsManifest reports whether a file that begins with head is meant to be a manifest, whether or not it is valid.
func IsManifest(head []byte) bool {
	for _, line := range manifestLines(head) {
		if isBlank(line) {
			continue
		}
		found := 0
		for _, word := range bytes.Fields(line) {
			if resp.EqualFold(word, "file") || resp.EqualFold(word, "seq") || resp.EqualFold(word, "type") {
				found++
			}
		}
		first := bytes.Fields(line)[0]
		return found >= 2 && (resp.EqualFold(first, "file") || resp.EqualFold(first, "seq") || resp.EqualFold(first, "type"))
	}
	return false
}

// ParseManifest reads a manifest. Like Redis, it ignores comments and unknown fields. It also accepts what an editor may add:
// empty lines, CRLF and a byte order mark. An error names the line.
func ParseManifest(text []byte) (Manifest, error) {
	if len(text) > MaxManifestBytes {
		return Manifest{}, fmt.Errorf("the manifest is larger than %d bytes", MaxManifestBytes)
	}
	b := manifestBuilder{seen: map[string]bool{}}
	for i, line := range manifestLines(text) {
		if isBlank(line) {
			continue
		}
		e, err := parseEntry(line)
		if err == nil {
			err = b.add(e)
		}
		if err != nil {
			return Manifest{}, fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if len(b.Files()) == 0 {
		return Manifest{}, errors.New("the manifest names no base file and no increment file")
	}
	return b.Manifest, nil
}

func manifestLines(text []byte) [][]byte {
	text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
	text = bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n"))
	return bytes.Split(bytes.ReplaceAll(text, []byte("\r"), []byte("\n")), []byte("\n"))
}

func isBlank(line []byte) bool {
	line = bytes.TrimSpace(line)
	return len(line) == 0 || line[0] == '#'
}

// entry is one line of a manifest.
type entry struct {
	name, kind string
	seq        int64
}

func parseEntry(line []byte) (e entry, err error) {
	if bytes.IndexByte(line, 0) >= 0 {
		return e, errors.New("the line has a NUL byte")
	}
	words, ok := resp.SplitWords(line)
	if !ok {
		return e, errors.New("a quote is not closed")
	}
	fields := map[string]string{}
	for i := 0; i+1 < len(words); i += 2 {
		field := resp.Lower(words[i])
		if _, twice := fields[field]; twice {
			return e, fmt.Errorf("the field %q appears twice; each file needs its own line", field)
		}
		fields[field] = string(words[i+1])
	}
	e.name, e.kind = fields["file"], fields["type"]
	if len(words)%2 != 0 || e.name == "" || e.kind == "" || fields["seq"] == "" {
		return e, fmt.Errorf("expected \"file NAME seq NUMBER type b|i|h\", found %.80q", line)
	}
	if e.seq, ok = resp.ParseInt([]byte(fields["seq"])); !ok || e.seq <= 0 {
		return e, fmt.Errorf("seq %q is not a positive number", fields["seq"])
	}
	if strings.ContainsAny(e.name, "/\\\x00") || e.name == "." || e.name == ".." {
		return e, fmt.Errorf("%q is not a plain file name; the files must be in the directory of the manifest", e.name)
	}
	return e, nil
}

type manifestBuilder struct {
	Manifest
	seen    map[string]bool // names of the files to load
	lastSeq int64           // of the increments
}

func (b *manifestBuilder) add(e entry) error {
	switch {
	case e.kind == "h":
		b.History = append(b.History, e.name)
		return nil
	case e.kind != "b" && e.kind != "i":
		return fmt.Errorf("type %q is not b (base), i (increment) or h (history)", e.kind)
	case b.seen[e.name]:
		return fmt.Errorf("the file %q is named twice", e.name)
	case e.kind == "b" && b.Base != "":
		return fmt.Errorf("%q is a second base file, after %q", e.name, b.Base)
	case e.kind == "b":
		b.Base = e.name
	case e.seq <= b.lastSeq:
		return fmt.Errorf("the increment with seq %d follows the increment with seq %d; seq must rise", e.seq, b.lastSeq)
	default:
		b.Increments, b.lastSeq = append(b.Increments, e.name), e.seq
	}
	b.seen[e.name] = true
	return nil
}
