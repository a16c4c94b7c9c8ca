package rights

import "github.com/rondokv/rondo/resp"

// appendKeys appends the keys that need a right. These are the keys that Redis checks, and then those that its key specs miss.
func appendKeys(dst []resp.KeyRef, c *resp.Command, args [][]byte) []resp.KeyRef {
	switch {
	case !c.HasKeys(), c.Name == "at": // the command within AT is checked by itself
		return dst
	case c.Name == "migrate" && !c.ArityOK(len(args)):
		return dst
	}
	keys, ok := c.AppendKeyRefs(dst, args)
	if !ok {
		counted, _ := c.KeyRefs(args)
		keys = append(keys, counted...)
	}
	switch c.Name {
	case "georadius":
		return appendStored(keys, args, 6)
	case "georadiusbymember":
		return appendStored(keys, args, 5)
	case "xreadgroup":
		return appendStreams(keys, args)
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

// appendStreams appends the streams of an XREADGROUP whose group or consumer is named "streams". The key spec may take that name for the keyword.
func appendStreams(dst []resp.KeyRef, args [][]byte) []resp.KeyRef {
	misled := false
	for i := 1; i < len(args)-2; i++ {
		switch {
		case resp.IsKeyword(args[i], "group"):
			misled = misled || resp.IsKeyword(args[i+1], "streams") || resp.IsKeyword(args[i+2], "streams")
			i += 2
		case resp.IsKeyword(args[i], "streams"):
			for n := 0; misled && n < (len(args)-i-1)/2; n++ {
				dst = append(dst, resp.KeyRef{Pos: i + 1 + n, Flags: resp.KeyRO | resp.KeyAccess})
			}
			return dst
		}
	}
	return dst
}
