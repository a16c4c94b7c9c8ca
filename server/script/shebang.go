package script

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Errors in the first line of a script or library, as Redis 7.0 words them.
const (
	errShebang       resp.Error = "ERR Invalid script shebang"
	errShebangQuotes resp.Error = "ERR Invalid engine in script shebang"
	errNoMetadata    resp.Error = "ERR Missing library metadata"
	errBadMetadata   resp.Error = "ERR Invalid library metadata"
	errTwoNames      resp.Error = "ERR Invalid metadata value, name argument was given multiple times"
	errNoLibName     resp.Error = "ERR Library name was not given"
	errLibName       resp.Error = "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"
)

// cutShebang separates the first line from the code. The code keeps the line break, so that its line numbers are those of the source.
func cutShebang(source string) (line, code string, ok bool) {
	end := strings.IndexAny(source, "\n\x00")
	if end < 0 || source[end] == 0 {
		return "", "", false
	}
	return source[:end], source[end:], true
}

// shebangWords splits a first line, whose words may be quoted. Unicode spaces separate words too: stored libraries may have them.
func shebangWords(line string) (words []string, ok bool) {
	split, ok := resp.SplitWords([]byte(strings.Join(strings.Fields(line), " ")))
	for _, word := range split {
		words = append(words, string(word))
	}
	return words, ok
}

// scriptHeader reads the optional first line of a script: #!lua flags=a,b.
func scriptHeader(source string) (_ mode, code string, _ resp.Error) {
	if !strings.HasPrefix(source, "#!") {
		return mode{}, source, ""
	}
	line, code, ok := cutShebang(source)
	if !ok {
		return mode{}, "", errShebang
	}
	words, ok := shebangWords(line)
	switch {
	case !ok:
		return mode{}, "", errShebangQuotes
	case words[0] != "#!lua":
		return mode{}, "", resp.Error("ERR Unexpected engine in script shebang: " + words[0])
	}
	var flags []string
	for _, word := range words[1:] {
		list, ok := strings.CutPrefix(word, "flags=")
		if !ok {
			return mode{}, "", resp.Error("ERR Unknown lua shebang option: " + word)
		}
		for flag := range strings.SplitSeq(list, ",") {
			if flag != "" && !slices.Contains(flagNames, flag) {
				return mode{}, "", resp.Error("ERR Unexpected flag in script shebang: " + flag)
			}
			flags = append(flags, flag)
		}
	}
	return declaredMode(flags), code, ""
}

// libraryHeader reads the first line of a library: #!lua name=shop.
func libraryHeader(source string) (name, code string, _ resp.Error) {
	if !strings.HasPrefix(source, "#!") {
		return "", "", errNoMetadata
	}
	line, code, ok := cutShebang(source)
	if !ok {
		return "", "", errBadMetadata
	}
	words, ok := shebangWords(line)
	if !ok {
		return "", "", errBadMetadata
	}
	for _, word := range words[1:] {
		option, value, ok := strings.Cut(word, "=")
		switch {
		case !ok || !strings.EqualFold(option, "name"):
			return "", "", resp.Error("ERR Invalid metadata value given: " + word)
		case name != "":
			return "", "", errTwoNames
		}
		name = value
	}
	switch engine := words[0][len("#!"):]; {
	case len(words) == 1:
		return "", "", errNoLibName
	case !validName(name):
		return "", "", errLibName
	case !strings.EqualFold(engine, "lua"):
		return "", "", resp.Error("ERR Engine '" + engine + "' not found")
	}
	return name, code, ""
}

// validName reports whether a library or function may have a name.
func validName(name string) bool {
	for _, c := range []byte(name) {
		if letter := c | 0x20; (letter < 'a' || letter > 'z') && (c < '0' || c > '9') && c != '_' {
			return false
		}
	}
	return name != ""
}

// flagNames are the flags that a script or function may have, in the order in which Redis lists them.
var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// mode is what the flags of a script or function, and the command that runs it, say about a run.
type mode struct {
	declared bool // it is a function, or a script that begins with #!lua
	readOnly bool
	allowOOM bool
}

func declaredMode(flags []string) mode {
	return mode{declared: true, readOnly: slices.Contains(flags, "no-writes"), allowOOM: slices.Contains(flags, "allow-oom")}
}

// SetFull tells the engine how to learn that the node is over maxmemory. Any goroutine may call full.
func (e *Engine) SetFull(full func() bool) { e.full.Store(&full) }

// admit applies maxmemory to the start of a script. One with declared flags that may write is refused here or not at all. Any other script is
// refused at a command that needs memory, unless a write command came before.
func (e *Engine) admit(c *command.Caller, m mode) resp.Error {
	if !m.declared || m.readOnly {
		return ""
	}
	if full := e.full.Load(); !m.allowOOM && full != nil && (*full)() {
		if bad := c.RefuseOverLimit(); bad != "" {
			return bad
		}
	}
	c.Admit()
	return ""
}
