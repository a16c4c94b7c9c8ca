package rights

import (
	"strings"

	"github.com/rondokv/rondo/resp"
)

// namesKeys reports whether a command can have keys of its own. The command within AT is checked by itself.
func namesKeys(c *resp.Command) bool { return c.HasKeys() && c.Name != "at" }

// appendKeys appends the keys that need a right. These are the keys that Redis checks, and then those that its key specs miss.
func appendKeys(dst []resp.KeyRef, c *resp.Command, args [][]byte) []resp.KeyRef {
	if !namesKeys(c) || c.Name == "migrate" && !c.ArityOK(len(args)) {
		return dst
	}
	keys, ok := c.AppendKeyRefs(dst, args)
	if !ok {
		counted, _ := c.KeyRefs(args)
		keys = append(keys, counted...)
	}
	switch c.Name {
	case "pfmerge":
		if len(args) == 2 { // without sources the key specs find nothing, but the command creates its key
			return append(keys, resp.KeyRef{Pos: 1, Flags: c.KeySpecs[0].Flags})
		}
	case "georadius":
		return appendStored(keys, args, 6)
	case "georadiusbymember":
		return appendStored(keys, args, 5)
	}
	if s := &c.KeySpecs[0]; s.Begin.Keyword != "" && s.Find.Limit > 0 {
		return appendAfterRepeats(keys, s, args)
	}
	return keys
}

// appendStored appends the key that GEORADIUS writes: that of the last STORE or STOREDIST. The key specs find only the first of each.
func appendStored(dst []resp.KeyRef, args [][]byte, firstOption int) []resp.KeyRef {
	at := 0
	for i := firstOption; i < len(args)-1; i++ {
		if resp.IsKeyword(args[i], "store") || resp.IsKeyword(args[i], "storedist") {
			i++
			at = i
		}
	}
	if at == 0 {
		return dst
	}
	return append(dst, resp.KeyRef{Pos: at, Flags: resp.KeyOW | resp.KeyUpdate})
}

// appendAfterRepeats is for a command that ends with a keyword, keys, and as many other arguments. The key spec looks only behind the first
// such word, which may be the value of an option. This appends the keys behind each later one that can begin such a list.
func appendAfterRepeats(dst []resp.KeyRef, s *resp.KeySpec, args [][]byte) []resp.KeyRef {
	keyword, seen := strings.ToLower(s.Begin.Keyword), false
	next := 0 // the arguments before it are appended already, so the work is linear
	for i := s.Begin.Index; i < len(args); i++ {
		if !resp.IsKeyword(args[i], keyword) {
			continue
		}
		if rest := len(args) - i - 1; seen && rest%s.Find.Limit == 0 {
			for next = max(next, i+1); next <= i+rest/s.Find.Limit; next++ {
				dst = append(dst, resp.KeyRef{Pos: next, Flags: s.Flags})
			}
		}
		seen = true
	}
	return dst
}
