package resp

import "bytes"

// discardKeeps is how many received bytes are kept at least.
const discardKeeps = 4096

// Discarder counts the commands of a request stream without keeping them. The zero value is ready to use.
type Discarder struct {
	frame Framer
	buf   []byte
}

// Discard takes more bytes. It returns how many commands became complete, and the reply that ends the connection; empty: it goes on.
func (r *Discarder) Discard(b []byte) (commands int, end string) {
	lim := RequestLimits(512<<20, true)
	r.buf = append(r.buf, b...)
	for {
		last, v := r.frame.Scan(r.buf, &lim)
		commands += r.frame.whole
		r.frame.whole = 0
		quit := last > 0 && endsInQuit(r.buf[:last])
		switch v {
		case Violation:
			return commands, "-" + string(r.frame.err) + "\r\n"
		case InlineCommand:
			words, used, _ := CutInline(r.buf[r.frame.pos:])
			if used == 0 && len(r.buf)-r.frame.pos > MaxInline {
				return commands, "-" + string(ErrProtoInlineTooBig) + "\r\n"
			}
			if used > 0 {
				r.frame.pos += used
				quit = len(words) == 1 && EqualFold(words[0], "quit")
				if len(words) > 0 {
					commands++
				}
			}
			if used > 0 && !quit {
				continue
			}
		}
		if len(r.buf) > discardKeeps { // enough is kept to recognize a QUIT that arrives in pieces
			r.buf = r.frame.drop(r.buf)
		}
		if quit {
			return commands - 1, "+OK\r\n" // the client wants to leave anyway
		}
		return commands, ""
	}
}

// endsInQuit reports whether the last command in b is QUIT. REQUIRES: b holds whole commands.
func endsInQuit(b []byte) bool {
	const quit = "*1\r\n$4\r\nquit\r\n"
	return len(b) >= len(quit) && bytes.EqualFold(b[len(b)-len(quit):], []byte(quit))
}
