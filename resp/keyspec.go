package resp

import "strings"

// KeySpec says where some of a command's keys are and what becomes of them.
type KeySpec struct {
	Flags KeyFlags
	Begin KeyBegin
	Find  KeyFind
	// Unknown says that Begin and Find do not tell: the keys are found by code, or are no arguments.
	Unknown bool
}

// KeyBegin says where the search begins: at argument Index, or when Keyword is
// set after that word, looked for from argument Index on.
type KeyBegin struct {
	Keyword string
	Index   int
}

// KeyFind says which arguments from there on are keys. Without NumKeys, a
// range: from the begin to LastKey after it (negative: from the end, and with
// Limit n only in the first n-th part of what is left). With NumKeys, the
// argument NumKeysAt after the begin is their number and the first is FirstKey
// after the begin.
type KeyFind struct {
	LastKey   int
	Limit     int
	NumKeys   bool
	NumKeysAt int
	FirstKey  int
	Step      int
}

// KeyFlags say what a command does with a key.
type KeyFlags uint32

const (
	KeyRO     KeyFlags = 1 << iota // reads the value
	KeyRW                          // reads and changes the value
	KeyOW                          // overwrites the value without looking
	KeyRM                          // deletes the key without looking
	KeyAccess                      // the client learns something of the value
	KeyUpdate
	KeyInsert
	KeyDelete
	KeyNotKey
	KeyIncomplete
	KeyVariableFlags // the flags depend on the arguments
)

var keyFlagNames = [...]string{
	"RO", "RW", "OW", "RM", "access", "update", "insert", "delete", "not_key",
	"incomplete", "variable_flags",
}

// Names are the flags' names as COMMAND prints them.
func (f KeyFlags) Names() []string { return bitNames(uint32(f), keyFlagNames[:]) }

// KeyRef is a key among the arguments of a request.
type KeyRef struct {
	Pos   int // index into the arguments, the name being 0
	Flags KeyFlags
}

// HasKeys tells whether a request may name keys. The commands of shard channels
// have key specs too, by which a cluster finds the slot of a channel.
func (c *Command) HasKeys() bool {
	return len(c.KeySpecs) > 0 && c.KeySpecs[0].Flags&KeyNotKey == 0
}

// KeyRefs returns the keys in args, or the error of COMMAND GETKEYS. args[0] is the name of the command, and args[1] that of its
// subcommand, if it has one.
func (c *Command) KeyRefs(args [][]byte) ([]KeyRef, Error) {
	if !c.HasKeys() {
		return nil, ErrGetKeysNone
	}
	if !c.ArityOK(len(args)) {
		return nil, ErrGetKeysArity
	}
	refs, ok := c.AppendKeyRefs(nil, args)
	if !ok {
		refs, ok = c.countedKeyRefs(args)
	}
	if !ok && c.Is(NoMandatoryKeys) {
		return nil, ""
	}
	if !ok {
		return nil, ErrGetKeysArgs
	}
	return refs, ""
}

// AppendKeyRefs appends the keys of args to dst, or tells that the arguments do
// not say where they are. It allocates only to grow dst.
//
// REQUIRES: ArityOK(len(args)).
func (c *Command) AppendKeyRefs(dst []KeyRef, args [][]byte) ([]KeyRef, bool) {
	if c.Name == "migrate" {
		return appendMigratedKeys(dst, args)
	}
	keep := len(dst)
	for i := range c.KeySpecs {
		s := &c.KeySpecs[i]
		if s.Unknown {
			continue
		}
		first, last, ok := s.span(args)
		if !ok && i > 0 && s.Begin.Keyword != "" { // an option that is absent, such as STORE of GEORADIUS
			continue
		}
		if !ok {
			return dst[:keep], false
		}
		flags := s.Flags
		if flags&KeyVariableFlags != 0 {
			flags = variableFlags(c.Name, args)
		}
		for pos := first; pos <= last; pos += s.Find.Step {
			dst = append(dst, KeyRef{pos, flags})
		}
	}
	if at := storedAt(c.Name, args); at > 0 {
		dst = append(dst, KeyRef{at, KeyOW | KeyUpdate})
	}
	return dst, true
}

// storedAt is the place of the key behind STORE of SORT, 0 for none. Of several the last counts.
func storedAt(name string, args [][]byte) (at int) {
	if name != "sort" {
		return 0
	}
	for i := 2; i < len(args)-1; i++ {
		switch {
		case IsKeyword(args[i], "limit"):
			i += 2
		case IsKeyword(args[i], "get"), IsKeyword(args[i], "by"):
			i++
		case IsKeyword(args[i], "store"):
			i++
			at = i
		}
	}
	return at
}

// span is the range of arguments that s speaks of.
func (s *KeySpec) span(args [][]byte) (first, last int, ok bool) {
	first, ok = s.Begin.at(args)
	if !ok {
		return 0, 0, false
	}
	n := len(args)
	f := &s.Find
	switch {
	case f.NumKeys:
		at := first + f.NumKeysAt
		if at >= n {
			return 0, 0, false
		}
		keys, isInt := ParseInt(args[at])
		if !isInt || keys < 0 || keys > int64(n) {
			return 0, 0, false
		}
		first += f.FirstKey
		last = first + (int(keys)-1)*f.Step
	case f.LastKey >= 0:
		last = first + f.LastKey
	case f.Limit == 0:
		last = n + f.LastKey
	default:
		last = first + (n-first)/f.Limit + f.LastKey
	}
	return first, last, first < n && last >= first && last < n
}

// at is the first argument of the search.
func (b *KeyBegin) at(args [][]byte) (int, bool) {
	if b.Keyword == "" {
		return b.Index, b.Index < len(args)
	}
	word := strings.ToLower(b.Keyword)
	for i := b.Index; i < len(args)-1; i++ {
		if IsKeyword(args[i], word) {
			return i + 1, true
		}
	}
	return 0, false
}

// variableFlags are the flags of the key of a command whose options decide them.
func variableFlags(name string, args [][]byte) KeyFlags {
	switch name {
	case "set":
		// GET shows the old value, a comparison something of it.
		if hasOption(args, 3, "get", "ifeq", "ifne", "ifdeq", "ifdne") {
			return KeyRW | KeyAccess | KeyUpdate
		}
		if hasOption(args, 3, "ctx") { // the values that the context does not cover stay
			return KeyRW | KeyUpdate
		}
		return KeyOW | KeyUpdate
	case "bitfield":
		if onlyGetsFields(args[2:]) {
			return KeyRO | KeyAccess
		}
	case "delex":
		if len(args) > 2 {
			return KeyRW | KeyAccess | KeyDelete
		}
		return KeyRM | KeyDelete
	}
	return KeyRW | KeyAccess | KeyUpdate
}

// onlyGetsFields reports whether the subcommands of BITFIELD are complete, and all GET or OVERFLOW.
func onlyGetsFields(args [][]byte) bool {
	for len(args) > 0 {
		switch {
		case IsKeyword(args[0], "get") && len(args) >= 3:
			args = args[3:]
		case IsKeyword(args[0], "overflow") && len(args) >= 2:
			args = args[2:]
		default:
			return false
		}
	}
	return true
}

// IsKeyword compares an argument with an option's word in lower case. Like Redis, and like the parsers of commands, it ignores all that
// follows a NUL. Otherwise a client could hide a key from the check of its rights.
func IsKeyword(arg []byte, word string) bool {
	if len(arg) > len(word) && arg[len(word)] == 0 {
		arg = arg[:len(word)]
	}
	return EqualFold(arg, word)
}

func hasOption(args [][]byte, from int, words ...string) bool {
	for i := from; i < len(args); i++ {
		for _, w := range words {
			if IsKeyword(args[i], w) {
				return true
			}
		}
	}
	return false
}
