package aof

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/rondokv/rondo/resp"
)

const (
	// maxCommandBytes is twice what Redis accepts from a client by default. It keeps a damaged length from reading a whole file into memory.
	maxCommandBytes = 2 << 30
	// argumentCost is the memory that an argument takes besides its bytes.
	argumentCost = 32
	// firstRead is the most that is allocated for bytes that have not arrived yet. After that, memory doubles as they arrive.
	firstRead = 16 << 10
	// maxHeader is the length of a header with the largest number.
	maxHeader = len("$9223372036854775807\r\n")
)

// ErrTruncated says that the input ends inside a command or an annotation.
var ErrTruncated = errors.New("the input ends in the middle of a command")

// ErrMalformed says that the bytes are not a command. It is wrapped with what is wrong.
var ErrMalformed = errors.New("not a valid command")

// Error is a failure to read a command.
type Error struct {
	Offset int64 // where the command begins
	Err    error // ErrTruncated, an error that wraps ErrMalformed, or the error of the underlying reader
}

func (e *Error) Error() string { return fmt.Sprintf("offset %d: %v", e.Offset, e.Err) }
func (e *Error) Unwrap() error { return e.Err }

// Reader reads commands. It never waits for a byte after the command that it returns.
type Reader struct {
	in    *bufio.Reader
	start int64 // of the command that was read last
	end   int64 // of the last complete command, annotation or newline
	read  int64 // bytes taken from in
	ends  []int // of the arguments of the command that is being read
	err   error
}

// NewReader returns a Reader whose offsets count from the present position of r.
func NewReader(r *bufio.Reader) *Reader { return &Reader{in: r} }

// NewReaderAt returns a Reader whose offsets count from offset, such as the length of an RDB preamble.
func NewReaderAt(r *bufio.Reader, offset int64) *Reader {
	return &Reader{in: r, start: offset, end: offset, read: offset}
}

// Offset returns the offset after the command that Next returned last. Annotations and newlines count as bytes.
// After an error it is the offset at which reading can start again.
func (r *Reader) Offset() int64 { return r.end }

// Start returns the offset of the first byte of the command that Next returned last.
func (r *Reader) Start() int64 { return r.start }

// Next returns the name and arguments of the next command, which belong to the caller. It passes over annotations and empty lines.
//
// The error is io.EOF if the input ends between two commands, and an *Error otherwise. An *Error is final: later calls return it
// again. After io.EOF, Next can be called again if the input has grown.
func (r *Reader) Next() ([][]byte, error) {
	for r.err == nil {
		first, err := r.in.Peek(1)
		if errors.Is(err, io.EOF) {
			return nil, io.EOF
		}
		var args [][]byte
		switch {
		case err != nil:
		case first[0] == '*':
			args, err = r.command()
		case first[0] == '#':
			err = r.annotation()
		case first[0] == '\n' || first[0] == '\r':
			_, err = r.in.Discard(1)
			r.read++
		default:
			err = malformed("found %q instead of '*'", first[0])
		}
		if err != nil {
			r.fail(err)
			break
		}
		if args != nil {
			r.start, r.end = r.end, r.read
			return args, nil
		}
		r.end = r.read
	}
	return nil, r.err
}

// fail makes err final. Only io.EOF means that the input is truncated: a decompressor's io.ErrUnexpectedEOF is damage of another kind.
func (r *Reader) fail(err error) {
	if errors.Is(err, io.EOF) {
		err = ErrTruncated
	}
	r.err = &Error{Offset: r.end, Err: err}
}

func malformed(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrMalformed, fmt.Sprintf(format, args...))
}

func (r *Reader) annotation() error {
	for {
		piece, err := r.in.ReadSlice('\n')
		r.read += int64(len(piece))
		if !errors.Is(err, bufio.ErrBufferFull) {
			return err
		}
	}
}

func (r *Reader) command() ([][]byte, error) {
	count, err := r.header('*')
	if err != nil {
		return nil, err
	}
	if count == 0 || count > maxCommandBytes/argumentCost {
		return nil, malformed("it claims %d arguments", count)
	}
	data := make([]byte, 0, 64)
	r.ends = r.ends[:0]
	for range count {
		size, err := r.header('$')
		if err != nil {
			return nil, err
		}
		if size > maxCommandBytes-count*argumentCost-int64(len(data)) {
			return nil, malformed("an argument claims %d bytes, and a command may have 2 GiB at most", size)
		}
		if data, err = r.appendBytes(data, int(size)+2); err != nil {
			return nil, err
		}
		var ok bool
		if data, ok = bytes.CutSuffix(data, []byte("\r\n")); !ok {
			return nil, malformed("an argument of %d bytes is not followed by CRLF", size)
		}
		r.ends = append(r.ends, len(data))
	}
	args, from := make([][]byte, len(r.ends)), 0
	for i, to := range r.ends {
		args[i], from = data[from:to:to], to
	}
	return args, nil
}

// header reads a line of mark and a number that is not negative.
func (r *Reader) header(mark byte) (int64, error) {
	var buffer [maxHeader]byte
	for i := range buffer {
		c, err := r.in.ReadByte()
		if err != nil {
			return 0, err
		}
		r.read++
		buffer[i] = c
		switch {
		case i == 0 && c != mark:
			return 0, malformed("found %q instead of %q", c, mark)
		case i > 0 && buffer[i-1] == '\r':
			if n, ok := resp.ParseInt(buffer[1 : i-1]); ok && c == '\n' {
				return n, nil
			}
			return 0, malformed("%q is not a length", string(buffer[:i+1]))
		case c == '\n':
			return 0, malformed("a line ends with LF instead of CRLF, as after a copy in text mode")
		case i > 0 && c != '\r' && (c < '0' || c > '9'):
			return 0, malformed("%q is not a length", string(buffer[:i+1]))
		}
	}
	return 0, malformed("%q is not a length", string(buffer[:]))
}

func (r *Reader) appendBytes(data []byte, n int) ([]byte, error) {
	for n > 0 {
		if len(data) == cap(data) {
			data = slices.Grow(data, min(n, max(len(data), firstRead)))
		}
		got, err := r.in.Read(data[len(data):min(cap(data), len(data)+n)])
		data, n = data[:len(data)+got], n-got
		r.read += int64(got)
		if err != nil && n > 0 {
			return nil, err
		}
	}
	return data, nil
}
