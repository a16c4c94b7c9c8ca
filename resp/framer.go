package resp

import "math"

// Framer finds the ends of the commands in a request stream. It refuses violations of the protocol and its limits before anything is
// allocated for them. It is pure: it takes bytes and returns positions.
//
// It remembers its place in an unfinished command, so it looks at no byte of a long command twice. It skips arguments by their length,
// without looking at them.
//
// It is stricter than Redis in three cases, in which the stream is out of step: an argument without CR LF behind it, a CR in a header
// without LF behind it, and a header longer than any number. One more difference: Redis waits for ever for the end of an inline
// command that contains a NUL.
type Framer struct {
	pos  int // bytes before this position in the buffer were looked at
	args int // arguments of the unfinished command that are still to come; 0 between commands
	body int // length of the next argument with its CR LF; 0: a header comes next
	// words counts the arguments of whole commands, seen also those of the unfinished one.
	words, seen int
	whole       int // number of whole commands
	err         Error
}

// Limits are the limits for what a request declares.
type Limits struct {
	bulk   int // the longest argument
	args   int // the number of arguments
	noAuth bool
}

// Limits that are fixed in Redis too.
const (
	MaxArgs       = math.MaxInt32 // arguments that a command may declare; its size limits it long before
	MaxInline     = 64 << 10      // bytes of an inline command
	noAuthArgs    = 10
	noAuthBulk    = 16 << 10
	maxHeaderSize = 24 // type byte, sign, 19 digits, CR LF, rounded up
)

// RequestLimits returns the limits for a client whose arguments may have maxBulk bytes. They are lower before AUTH.
func RequestLimits(maxBulk int, authed bool) Limits {
	if !authed {
		return Limits{bulk: min(noAuthBulk, maxBulk), args: noAuthArgs, noAuth: true}
	}
	return Limits{bulk: maxBulk, args: MaxArgs}
}

// Verdict says why Scan stopped.
type Verdict uint8

// The verdicts.
const (
	// NeedMore means that an unfinished command follows, or nothing.
	NeedMore Verdict = iota
	// InlineCommand means that the next command is not an array, or is an array without elements.
	InlineCommand
	// Violation means that the protocol is violated; Err says how.
	Violation
)

// Reset prepares the Framer for a buffer that begins with a new command.
func (f *Framer) Reset() { *f = Framer{} }

// Err returns the reply to the violation that Scan found.
func (f *Framer) Err() Error { return f.err }

// Args returns the total number of arguments in the whole commands that Scan found.
func (f *Framer) Args() int { return f.words }

// Arrived returns the number of arguments of the unfinished command that Scan has passed.
func (f *Framer) Arrived() int { return f.seen - f.words - f.args }

// Needed returns the length that the buffer must reach to complete the argument that Scan stopped in.
func (f *Framer) Needed() int { return f.pos + f.body }

// Scan continues in b where it stopped, and returns the end of the last whole command; 0: there is none. Unless Reset was called,
// b must begin with the bytes of the last call.
func (f *Framer) Scan(b []byte, lim *Limits) (end int, v Verdict) {
	pos, args, body := f.pos, f.args, f.body
	v = NeedMore
	for {
		if body > 0 {
			if len(b)-pos < body {
				break
			}
			pos += body
			body = 0
			if b[pos-2] != '\r' || b[pos-1] != '\n' {
				f.err, v = ErrProtoBulkLen, Violation
				break
			}
			if args--; args > 0 {
				continue
			}
			end, f.words = pos, f.seen
			f.whole++
		}
		if pos >= len(b) {
			break
		}
		if args == 0 {
			if b[pos] != '*' {
				v = InlineCommand
				break
			}
			n, w, ok := parseHeader(b[pos:])
			if w == 0 && ok {
				break
			}
			if ok && n <= 0 {
				v = InlineCommand
				break
			}
			if f.err = countError(n, ok, lim); f.err != "" {
				v = Violation
				break
			}
			pos, args = pos+w, n
			f.seen += n
			continue
		}
		if b[pos] != '$' {
			f.err, v = ProtoExpectedBulk(b[pos]), Violation
			break
		}
		n, w, ok := parseHeader(b[pos:])
		if w == 0 && ok {
			break
		}
		if f.err = lengthError(n, ok, lim); f.err != "" {
			v = Violation
			break
		}
		pos, body = pos+w, n+2
	}
	f.pos, f.args, f.body = pos, args, body
	return end, v
}

// drop removes from b all bytes that Scan needs no more, those of an unfinished command included, and returns the rest. It is for
// callers that answer commands without reading them.
func (f *Framer) drop(b []byte) []byte {
	done := f.pos
	if f.body > 2 { // its CR LF is looked at
		n := min(len(b)-f.pos, f.body-2)
		done += n
		f.body -= n
	}
	f.pos = 0
	return b[:copy(b, b[done:])]
}

func countError(n int, ok bool, lim *Limits) Error {
	switch {
	case !ok || n > MaxArgs:
		return ErrProtoMultibulkLen
	case n > lim.args:
		return ErrProtoMultibulkNoPwd
	}
	return ""
}

func lengthError(n int, ok bool, lim *Limits) Error {
	switch {
	case ok && n >= 0 && n <= lim.bulk:
		return ""
	case ok && n >= 0 && lim.noAuth && n > noAuthBulk:
		return ErrProtoBulkNoPwd
	}
	return ErrProtoBulkLen
}

// parseHeader reads the number between the type byte and CR LF, in the only form that Redis accepts. width is the length of the
// header. If the header is not complete, width is 0 and ok true.
func parseHeader(b []byte) (n, width int, ok bool) {
	i, neg := 1, false
	if len(b) > 1 && b[1] == '-' {
		i, neg = 2, true
	}
	from := i
	for ; i < len(b); i++ {
		c := b[i] - '0'
		if c > 9 {
			break
		}
		if i >= maxHeaderSize-2 || i-from >= 18 {
			return 0, 0, false
		}
		n = n*10 + int(c)
	}
	digits := i - from
	if digits > 1 && b[from] == '0' || neg && digits > 0 && b[from] == '0' {
		return 0, 0, false
	}
	if i == len(b) {
		return 0, 0, true
	}
	if b[i] != '\r' || digits == 0 {
		return 0, 0, false
	}
	if i+1 == len(b) {
		return 0, 0, true
	}
	if b[i+1] != '\n' {
		return 0, 0, false
	}
	if neg {
		n = -n
	}
	return n, i + 2, true
}

// SplitArgs appends the arguments of the first command in b, as slices of b, and returns the bytes behind that command. REQUIRES:
// b holds whole commands that Scan has checked.
func SplitArgs(args [][]byte, b []byte) ([][]byte, []byte) {
	n, pos, _ := parseHeader(b)
	for range n {
		size, w, _ := parseHeader(b[pos:])
		pos += w
		args = append(args, b[pos:pos+size:pos+size])
		pos += size + 2
	}
	return args, b[pos:]
}
