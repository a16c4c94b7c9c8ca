package redisconf

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/resp"
)

// Directive is one line of a configuration.
type Directive struct {
	Name  string // in lower case
	Args  []string
	Place string   // "redis.conf:12"; empty if a running server has reported the directive
	Files []string // the files that were read for include or aclfile
}

// errorf returns an error that starts with the directive's place.
func (d Directive) errorf(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	if d.Place == "" {
		return err
	}
	return fmt.Errorf("%s: %w", d.Place, err)
}

// maxFiles limits the files of one configuration. Includes without a cycle can still multiply.
const maxFiles = 1000

// Read returns the directives of a file in the order in which Redis applies them. The directives of an included file follow their
// include, and the users of the aclfile come last. A file that is missing is an error, because it may hold the passwords.
func Read(file string) ([]Directive, error) {
	r := reader{home: filepath.Dir(file)}
	if err := r.file(file); err != nil {
		return nil, err
	}
	if len(r.directives) == 0 {
		return nil, fmt.Errorf("%s has no directive; expected a redis.conf", file)
	}
	if err := r.aclFile(); err != nil {
		return nil, err
	}
	return r.directives, nil
}

// FromServer returns the directives of a running server, given its replies to CONFIG GET * and ACL LIST.
func FromServer(config map[string]string, users []string) []Directive {
	var all []Directive
	for _, name := range slices.Sorted(maps.Keys(config)) {
		if name != "aclfile" { // ACL LIST has its users
			all = append(all, Directive{Name: strings.ToLower(name), Args: []string{config[name]}})
		}
	}
	for _, line := range users {
		if words := aclWords(line); len(words) > 1 {
			all = append(all, Directive{Name: "user", Args: words[1:]})
		}
	}
	return all
}

type reader struct {
	home       string        // the directory of the first file
	dir        string        // the value of the latest directive dir
	open       []os.FileInfo // the files that are being read, the outermost first
	files      int
	directives []Directive
}

func (r *reader) file(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(r.open, func(o os.FileInfo) bool { return os.SameFile(o, info) }) {
		return fmt.Errorf("%s includes itself; remove this include", path)
	}
	if r.files++; r.files > maxFiles {
		return fmt.Errorf("more than %d files are included", maxFiles)
	}
	lines, err := conf.ReadLines(path)
	if err != nil {
		return err
	}
	r.open = append(r.open, info)
	defer func() { r.open = r.open[:len(r.open)-1] }()
	for i, line := range lines {
		if err := r.line(trimLine(line), r.place(path, i), filepath.Dir(path)); err != nil {
			return err
		}
	}
	return nil
}

// trimLine also removes byte-order marks, which stay in the middle of concatenated files, and the end-of-file mark of DOS.
func trimLine(line string) string {
	return strings.Trim(strings.TrimLeft(line, " \t\ufeff\u00a0"), " \t\v\f\x1a")
}

// place names line i of a file, which counts from 0.
func (r *reader) place(path string, i int) string {
	if short, err := filepath.Rel(r.home, path); err == nil && filepath.IsLocal(short) {
		path = short
	}
	return fmt.Sprintf("%s:%d", path, i+1)
}

var directiveName = regexp.MustCompile(`^[a-z][a-z0-9_.-]*$`)

// line reads one line of a file in the directory beside. Its errors never quote the line, which may hold a password.
func (r *reader) line(line, place, beside string) error {
	if line == "" || line[0] == '#' {
		return nil
	}
	d := Directive{Place: place}
	words, ok := resp.SplitWords([]byte(cutComment(line)))
	switch {
	case !ok:
		return d.errorf("a quote is not closed, or no space follows the closing quote")
	case len(words) == 0:
		return nil
	}
	d.Name = strings.ToLower(string(words[0]))
	if !directiveName.MatchString(d.Name) {
		return d.errorf(`expected a line of a redis.conf, such as "port 6379": a name, an ordinary space, and the value`)
	}
	for _, w := range words[1:] {
		d.Args = append(d.Args, string(w))
	}
	return r.add(d, beside)
}

// add takes the next directive, and reads the files that it includes.
func (r *reader) add(d Directive, beside string) error {
	if len(d.Args) > 1 && d.Args[0] == "=" {
		return d.errorf(`expected the value directly after %s, without "="`, d.Name)
	}
	if (d.Name == "include" || d.Name == "aclfile" || d.Name == "dir") && len(d.Args) != 1 {
		return d.errorf("%s takes one path; put quotes around a path with spaces", d.Name)
	}
	switch d.Name {
	case "dir":
		r.dir = d.Args[0]
	case "include":
		return r.include(d, beside)
	}
	r.directives = append(r.directives, d)
	return nil
}

// cutComment removes a comment from the end of a line. Redis has no such comments, and refuses nearly every line that has one.
// So a # starts a comment only where Redis would not accept it: "requirepass #x" sets a password, and a user's #x is a hash.
func cutComment(line string) string {
	name := strings.ToLower(line[:max(strings.IndexAny(line, " \t"), 0)])
	needed := 2 // words before a comment
	if name == "rename-command" {
		needed = 3
	}
	blank := func(i int) bool { return i < 0 || i >= len(line) || line[i] == ' ' || line[i] == '\t' }
	var quote byte
	for i, words := 0, 0; i < len(line); i++ {
		c := line[i]
		if quote == 0 && !blank(i) && blank(i-1) {
			if c == '#' && words >= needed && (name != "user" || blank(i+1)) {
				return line[:i]
			}
			words++
		}
		switch {
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		case quote != 0 && c == '\\' && (quote == '"' || strings.HasPrefix(line[i:], `\'`)):
			i++
		case c == quote:
			quote = 0
		}
	}
	return line
}

func (r *reader) include(d Directive, beside string) (err error) {
	if d.Files, err = r.find(d.Args[0], beside); err != nil {
		return d.errorf("include: %w", err)
	}
	r.directives = append(r.directives, d)
	for _, path := range d.Files {
		if err := r.file(path); err != nil {
			return d.errorf("include: %w", err)
		}
	}
	return nil
}

// find returns the files that a path or a pattern names. Only a pattern may name none. Redis resolves a relative path in its working
// directory, which is dir once that is set. Before that the directory is unknown, and the including file's is the likeliest.
func (r *reader) find(pattern, beside string) ([]string, error) {
	bases := []string{beside, r.home, "."}
	switch {
	case filepath.IsAbs(pattern):
		bases = []string{""}
	case filepath.IsAbs(r.dir):
		bases = slices.Insert(bases, 0, r.dir)
	case r.dir != "":
		bases = slices.Insert(bases, 0, filepath.Join(r.home, r.dir))
	}
	wild := strings.ContainsAny(pattern, "*?[")
	for _, base := range bases {
		if wild {
			if found, err := glob(base, pattern); err != nil || len(found) > 0 {
				return found, err
			}
		} else if _, err := os.Stat(filepath.Join(base, pattern)); !errors.Is(err, os.ErrNotExist) {
			return []string{filepath.Join(base, pattern)}, err
		}
	}
	if wild {
		return nil, nil
	}
	return nil, fmt.Errorf("%s does not exist; copy the file from the Redis server, and correct the path if necessary", pattern)
}

// glob matches as C's function does: in alphabetical order, and a wildcard does not match the dot of a hidden file.
func glob(base, pattern string) ([]string, error) {
	literal := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(base)
	found, err := filepath.Glob(filepath.Join(literal, strings.ReplaceAll(pattern, "[!", "[^")))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", pattern, err)
	}
	hidden := func(path string) bool { return strings.HasPrefix(filepath.Base(path), ".") }
	return slices.DeleteFunc(found, func(path string) bool { return hidden(path) && !hidden(pattern) }), nil
}

// aclFile adds the users of the last aclfile.
func (r *reader) aclFile() error {
	var d *Directive
	for i := range r.directives {
		if r.directives[i].Name == "aclfile" {
			d = &r.directives[i]
		}
	}
	if d == nil || d.Args[0] == "" {
		return nil
	}
	found, err := r.find(d.Args[0], r.home)
	if err != nil {
		return d.errorf("aclfile: %w", err)
	}
	if len(found) != 1 {
		return d.errorf("aclfile must name one file")
	}
	d.Files = found
	lines, err := conf.ReadLines(found[0])
	if err != nil {
		return d.errorf("aclfile: %w", err)
	}
	for i, line := range lines {
		if line = trimLine(line); line == "" || line[0] == '#' {
			continue
		}
		user, words := Directive{Name: "user", Place: r.place(found[0], i)}, aclWords(line)
		if len(words) < 2 || !strings.EqualFold(words[0], "user") {
			return user.errorf(`expected "user", a name and rules`)
		}
		if comment := slices.Index(words[2:], "#"); comment >= 0 {
			words = words[:2+comment]
		}
		user.Args = words[1:]
		r.directives = append(r.directives, user)
	}
	return nil
}

// aclWords splits a line of an ACL file or of ACL LIST. Quotes have no meaning there.
func aclWords(line string) []string {
	return strings.FieldsFunc(line, func(r rune) bool { return r == ' ' || r == '\t' })
}
