package conf

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/rondokv/rondo/internal/disk"
)

// ErrNoFile is returned by Rewrite for a node that was started without a
// configuration file.
var ErrNoFile = errors.New("the node was started without a configuration file")

// Rewrite writes the values that the named settings have in c into the file
// that c was read from. The file's other keys, comments and order stay. It is
// replaced whole: a crash leaves the old file or the new one. That takes write
// access to its directory. A file that gets a secret loses all permissions of
// other users.
//
// entries has rules by the name of a user. They replace the user's entry in
// the setting users, or add one. Empty rules remove the entry.
func Rewrite(c Config, names []string, entries map[string]string) error {
	if c.File == "" {
		return ErrNoFile
	}
	var changed []Setting
	for _, name := range names {
		s, ok := byName(name)
		if !ok {
			return &Error{Setting: name, Unknown: true, Meant: Suggest(name)}
		}
		changed = append(changed, s)
	}
	content, err := edit(c.File, func(m *yaml.Node) {
		for i, s := range changed {
			setNode(m, names[i], s.Get(c))
		}
		setEntries(m, entries)
	})
	if err != nil {
		return err
	}
	return replaceFile(c.File, content, len(entries) > 0 || slices.ContainsFunc(changed, func(s Setting) bool { return s.Secret }))
}

// FitsRules reports whether a file can hold these rules of a user unchanged.
func FitsRules(rules string) bool {
	parsed, err := parseRules(textNode(rules), "")
	return err == nil && parsed == rules && utf8.ValidString(rules)
}

func textNode(text string) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
}

// setEntries changes entries of the setting users, as described at Rewrite. REQUIRES: the setting is valid.
func setEntries(m *yaml.Node, entries map[string]string) {
	if len(entries) == 0 {
		return
	}
	if _, _, at := findNode(m, "users"); at < 0 {
		setNode(m, "users", "")
	}
	group, _, at := findNode(m, "users")
	list := group.Content[at]
	if list.Kind != yaml.SequenceNode { // the list is written as a text, which may be empty
		var doc yaml.Node
		_ = yaml.Unmarshal([]byte(list.Value), &doc)
		list = &yaml.Node{Kind: yaml.SequenceNode}
		if len(doc.Content) > 0 {
			list.Content = doc.Content[0].Content
		}
		group.Content[at] = list
	}
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		list.Content = slices.DeleteFunc(list.Content, func(n *yaml.Node) bool {
			var entry struct{ Name string }
			return n.Decode(&entry) == nil && entry.Name == name
		})
		if rules := entries[name]; rules != "" {
			fields := []*yaml.Node{textNode("name"), textNode(name), textNode("rules"), textNode(rules)}
			list.Content = append(list.Content, &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle, Content: fields})
		}
	}
}

// Edited returns the text of a configuration file with the values in set, and without the top-level keys in drop. It does not change the file.
func Edited(file string, set map[string]string, drop []string) ([]byte, error) {
	return edit(file, func(m *yaml.Node) {
		var kept []*yaml.Node
		for pair := range slices.Chunk(m.Content, 2) {
			if !slices.Contains(drop, pair[0].Value) {
				kept = append(kept, pair...)
			}
		}
		m.Content, m.Style = kept, 0 // without braces, so that lines can be added
		for _, name := range slices.Sorted(maps.Keys(set)) {
			setNode(m, name, set[name])
		}
	})
}

// edit returns the text of a file after a change of its top-level mapping.
func edit(file string, change func(m *yaml.Node)) ([]byte, error) {
	t, err := readText(file)
	if err != nil {
		return nil, err
	}
	doc, err := t.parse()
	if err != nil {
		return nil, err
	}
	if doc == nil {
		doc = &yaml.Node{Kind: yaml.DocumentNode, Content: []*yaml.Node{{Kind: yaml.MappingNode}}}
	}
	change(doc.Content[0])
	var b bytes.Buffer
	enc := yaml.NewEncoder(&b)
	enc.SetIndent(2)
	if err := errors.Join(enc.Encode(doc), enc.Close()); err != nil {
		return nil, fmt.Errorf("rewrite %s: %w", file, err)
	}
	if t.crlf {
		return bytes.ReplaceAll(b.Bytes(), []byte("\n"), []byte("\r\n")), nil
	}
	return b.Bytes(), nil
}

// setNode changes the key where it stands, flat or nested, or appends it.
func setNode(m *yaml.Node, name, text string) {
	value := textNode(text)
	group, rest, at := findNode(m, name)
	if at < 0 {
		group.Content = append(group.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: rest}, value)
		return
	}
	old := group.Content[at]
	value.LineComment, value.HeadComment, value.FootComment = old.LineComment, old.HeadComment, old.FootComment
	group.Content[at] = value
}

// findNode returns the mapping that has a setting, the setting's key there, and the index of its value. For a missing setting, the index
// is -1, and the mapping is its group. A file can have a group twice, and flat keys beside it.
func findNode(m *yaml.Node, name string) (group *yaml.Node, rest string, at int) {
	group, rest = m, name
	for i := 0; i+1 < len(m.Content); i += 2 {
		key, value := m.Content[i].Value, m.Content[i+1]
		if s, known := byName(key); key == name || known && s.Alias && s.Name == name {
			return m, name, i + 1
		}
		if inner, under := strings.CutPrefix(name, key+"."); under && value.Kind == yaml.MappingNode {
			if group, rest, at = findNode(value, inner); at >= 0 {
				return group, rest, at
			}
		}
	}
	return group, rest, -1
}

func replaceFile(file string, content []byte, secret bool) error {
	if target, err := filepath.EvalSymlinks(file); err == nil {
		file = target // the link stays a link
	}
	mode := fs.FileMode(0o600) // it may hold a password
	if st, err := os.Stat(file); err == nil {
		mode = st.Mode().Perm()
	}
	if secret {
		mode &^= 0o007
	}
	err := disk.ReplaceWithMode(file, content, mode)
	if errors.Is(err, fs.ErrPermission) {
		return fmt.Errorf("rewrite %s: the node's user needs write access to the directory %s: %w", file, filepath.Dir(file), fs.ErrPermission)
	}
	if err != nil {
		return fmt.Errorf("rewrite %s: %w", file, err)
	}
	return nil
}
