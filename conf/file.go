package conf

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"
)

// given is a value as it was written, and where.
type given struct{ text, source string }

// readFile reads a YAML file into values by setting name. The keys of nested
// mappings are joined by dots, so that `cache: {rows: 1gb}` and
// `cache.rows: 1gb` are the same.
func readFile(file string) (map[string]given, error) {
	t, err := readText(file)
	if err != nil {
		return nil, err
	}
	doc, err := t.parse()
	if err != nil && hasRedisSyntax(t.lines) {
		return nil, fmt.Errorf("%w\nIf this file is a redis.conf, translate it first: rondo config import %s", err, file)
	}
	if err != nil || doc == nil {
		return nil, err
	}
	w := walker{file: file, text: t, values: map[string]given{}}
	w.mapping(doc.Content[0], "")
	return w.values, errors.Join(w.errs...)
}

// hasRedisSyntax reports whether each line that is not a comment has a name without a colon, and a value.
func hasRedisSyntax(lines []string) bool {
	for _, line := range lines {
		words := strings.Fields(line)
		if len(words) > 0 && words[0][0] != '#' && (len(words) < 2 || strings.Contains(words[0], ":")) {
			return false
		}
	}
	return true
}

// walker flattens a document and collects every mistake in it.
type walker struct {
	file   string
	text   text
	values map[string]given
	errs   []error
}

func (w *walker) mapping(n *yaml.Node, prefix string) {
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		w.entry(prefix+key.Value, value, w.text.source(key.Line-1))
	}
}

func (w *walker) entry(name string, value *yaml.Node, source string) {
	if value.Kind == yaml.MappingNode && isGroup(name) {
		w.mapping(value, name+".")
		return
	}
	if name == Retired {
		w.values[name] = given{value.Value, source}
		return
	}
	s, known := byName(name)
	if !known {
		w.errs = append(w.errs, &Error{Setting: name, Source: source, Unknown: true, Meant: Suggest(name)})
		return
	}
	name = s.Name
	if earlier, twice := w.values[name]; twice {
		w.errs = append(w.errs, &Error{Setting: name, Source: source, Expected: "once; it is set at " + earlier.source + " too"})
		return
	}
	if n, first := taggedText(w.text.lines, value); n != nil {
		w.errs = append(w.errs, &Error{Setting: name, Source: w.text.source(n.Line - 1), Expected: needQuotes(first)})
		return
	}
	if (s.Kind == KindList || s.separator != "") && value.Kind == yaml.SequenceNode {
		text, err := onOneLine(s, value)
		if err != nil {
			w.errs = append(w.errs, &Error{Setting: name, Source: source, Expected: s.Expects})
			return
		}
		w.values[name] = given{text, w.itemAt(s, value, source)}
		return
	}
	if value.Kind != yaml.ScalarNode || value.Tag == "!!null" {
		w.errs = append(w.errs, &Error{Setting: name, Source: source, Expected: s.Expects + inQuotes(s)})
		return
	}
	// The text as written: `no`, `0x10` or 1e3 never become something else
	// on the way through a YAML type.
	text := value.Value
	if s.Kind == KindPath {
		var err error
		if text, err = expandPath(text, w.file); err != nil {
			w.errs = append(w.errs, fmt.Errorf("%s: setting %s: %w", source, name, err))
			return
		}
	}
	w.values[name] = given{text, source}
}

// inQuotes returns a reminder that YAML does not take every value for text.
func inQuotes(s Setting) string {
	if s.Kind == KindText || s.Kind == KindPath {
		return "; in quotes if it is null or ~, or begins with #, [ or {"
	}
	return ""
}

// itemAt returns the position of the first unacceptable item of a list, else that of the list.
func (w *walker) itemAt(s Setting, list *yaml.Node, source string) string {
	taken := func(n *yaml.Node) bool {
		text, err := onOneLine(s, n)
		scratch := Default()
		return err == nil && s.Set(&scratch, text) == nil
	}
	if taken(list) {
		return source
	}
	for _, item := range list.Content {
		if !taken(&yaml.Node{Kind: yaml.SequenceNode, Content: []*yaml.Node{item}}) {
			return w.text.source(item.Line - 1)
		}
	}
	return source
}

// onOneLine returns a list in the form that flags use.
func onOneLine(s Setting, list *yaml.Node) (string, error) {
	if s.separator == "" {
		b, err := yaml.Marshal(list)
		return string(b), err
	}
	var words []string
	for _, item := range list.Content {
		if item.Kind != yaml.ScalarNode || item.Value == "" {
			return "", errItem
		}
		words = append(words, item.Value)
	}
	return strings.Join(words, s.separator), nil
}

// byName is Lookup without Redis's names: flags and keys have one name each, unless the setting has an alias.
func byName(name string) (Setting, bool) {
	s, ok := Lookup(name)
	return s, ok && (s.Name == name || s.Alias && s.Redis == name)
}

// A path in a configuration file may begin with one of these placeholders. With them, a directory that holds the file and the
// node's certificates works wherever it is copied to. Other relative paths start at the working directory.
const (
	// ConfigDir stands for the directory of the configuration file.
	ConfigDir = "${config-dir}"
	// DataDir stands for /var/lib/NAME if the file is in /etc/NAME, and otherwise for the directory "data" beside the file.
	DataDir = "${data-dir}"
)

// expandPath replaces the placeholder at the beginning of a path that was read from file.
func expandPath(path, file string) (string, error) {
	first, rest, _ := strings.Cut(path, "/")
	if first != ConfigDir && first != DataDir {
		return path, nil
	}
	dir, err := filepath.Abs(filepath.Dir(file))
	if err != nil {
		return "", err
	}
	if first == ConfigDir {
		return filepath.Join(dir, rest), nil
	}
	if name, ok := strings.CutPrefix(dir+"/", "/etc/"); ok {
		if name == "" { // the file is in /etc itself
			name = "rondo"
		}
		return filepath.Join("/var/lib", name, rest), nil
	}
	return filepath.Join(dir, "data", rest), nil
}
