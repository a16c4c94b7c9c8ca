package redisconf

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	"github.com/rondokv/rondo/resp"
)

// ReadCommandLine returns the directives of the arguments of redis-server: an optional file, and then flags, which override the file.
// Its errors never quote a value, which may be a password.
func ReadCommandLine(args []string) ([]Directive, error) {
	r := reader{home: "."}
	first := 0
	if len(args) > 0 && !strings.HasPrefix(args[0], "-") {
		r.home = filepath.Dir(args[0])
		if err := r.file(args[0]); err != nil {
			return nil, err
		}
		first = 1
	}
	flags, err := splitFlags(args, first)
	if err != nil {
		return nil, err
	}
	for _, d := range flags {
		if err := r.add(d, "."); err != nil {
			return nil, err
		}
	}
	if err := r.aclFile(); err != nil {
		return nil, err
	}
	return r.directives, nil
}

// splitFlags groups the arguments from first on, as Redis does. One argument may hold a flag with its values, as in "--save 1 1".
// The argument after a bare flag is its value even if it begins with two dashes, except after --save, which needs no value.
func splitFlags(args []string, first int) (flags []Directive, err error) {
	needsValue := false
	for i := first; i < len(args); i++ {
		text, isFlag := strings.CutPrefix(args[i], "--")
		if isFlag && !needsValue {
			d := Directive{Place: fmt.Sprint("argument ", i+1)}
			words, ok := resp.SplitWords([]byte(text))
			if !ok || len(words) == 0 || !directiveName.MatchString(strings.ToLower(string(words[0]))) {
				return nil, d.errorf(`expected a flag of redis-server, such as "--port 6379", with a space before the value`)
			}
			d.Name = strings.ToLower(string(words[0]))
			for _, word := range words[1:] {
				d.Args = append(d.Args, string(word))
			}
			needsValue = len(d.Args) == 0 && d.Name != "save"
			flags = append(flags, d)
			continue
		}
		if len(flags) == 0 {
			return nil, errors.New("expected the path of a redis.conf, and then flags such as --port 6379")
		}
		last := &flags[len(flags)-1]
		last.Args = append(last.Args, args[i])
		needsValue = false
	}
	return flags, nil
}

// Last returns the value that Redis obeys for a directive in any of its spellings, and whether there is such a directive.
func Last(directives []Directive, name string) (value string, found bool) {
	for _, d := range directives {
		if currentName(d.Name) == currentName(name) {
			value, found = strings.Join(d.Args, " "), true
		}
	}
	return value, found
}

// UsersSetting returns the users as the text of the setting users.
func (t Translation) UsersSetting() string {
	var users []string
	for _, u := range t.Users {
		users = append(users, u.yaml())
	}
	return "[" + strings.Join(users, ", ") + "]"
}
