package export

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	served "github.com/rondokv/rondo/server/export"
)

const (
	// silence is how long the node may send nothing. It sends some bytes about every second.
	silence = 2 * time.Minute
	// tailLen is how many of the last bytes are held back. They have the note that ends a file, the checksum and the mark.
	tailLen     = 4 << 10
	checksumLen = 8
)

// Options say what to export.
type Options struct {
	Format rdb.Format
	Level  string // the consistency level; empty: the user's or the server's
	// Progress gets the number of bytes so far, after each read. It may be nil.
	Progress func(bytes int64)
}

// Summary describes a complete file.
type Summary struct {
	rdb.Written
	Bytes int64
}

// Run writes the file to out. It writes the end of the file only after it has verified the checksum, so no server loads what a failed
// run has written.
func Run(ctx context.Context, from endpoint.Endpoint, out io.Writer, o Options) (s Summary, err error) {
	conn, err := from.Dial(ctx)
	if err != nil {
		return s, fmt.Errorf("connect to %s: %w", from, err)
	}
	defer func() { _ = conn.Close() }() // nothing that was sent matters any more
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	n := node{conn, bufio.NewReader(patientReader{conn})}
	mark, err := n.request(from, o)
	if err == nil {
		s, err = receive(n.in, mark, out, o.Progress)
	}
	if err != nil && ctx.Err() != nil {
		return s, errors.New("the export was interrupted")
	}
	return s, err
}

// patientReader fails after a long silence.
type patientReader struct{ net.Conn }

func (r patientReader) Read(b []byte) (int, error) {
	if err := r.SetReadDeadline(time.Now().Add(silence)); err != nil {
		return 0, err
	}
	return r.Conn.Read(b)
}

type node struct {
	conn net.Conn
	in   *bufio.Reader
}

// request asks for the file, and returns the mark that will end it.
func (n node) request(from endpoint.Endpoint, o Options) (mark []byte, err error) {
	var commands [][]string
	login, err := from.Login()
	if err != nil {
		return nil, err
	}
	if login != nil {
		commands = append(commands, login)
	}
	options := []string{"REPLCONF", "capa", "eof", "rdb-only", "1", served.OptionTarget, o.Format.Target.String()}
	if o.Format.DropFieldExpiry {
		options = append(options, served.OptionDropTTLs, "1")
	}
	if o.Format.SkipFilters {
		options = append(options, served.OptionSkipFilters, "1")
	}
	if o.Format.SkipDocuments {
		options = append(options, served.OptionSkipJSON, "1")
	}
	if o.Format.DropSiblings {
		options = append(options, served.OptionDropSiblings, "1")
	}
	if commands = append(commands, options); o.Level != "" {
		commands = append(commands, []string{"CONSISTENCY", o.Level})
	}
	var reply string
	for _, args := range append(commands, []string{"SYNC"}) {
		reply, err = n.do(args)
		refusal, refused := errors.AsType[resp.Error](err)
		switch {
		case refused && strings.HasPrefix(string(refusal), "NOAUTH"):
			return nil, fmt.Errorf("%s needs a password: give it in the URL, with --password or in REDISCLI_AUTH", from)
		case refused && args[0] == "REPLCONF" && strings.HasPrefix(string(refusal), "ERR"):
			return nil, fmt.Errorf("%s is no Rondo node that can export; upgrade it, or for Redis use redis-cli --rdb (its reply: %w)", from, err)
		case err != nil:
			return nil, fmt.Errorf("%s at %s: %w", args[0], from, err)
		}
	}
	if text, ok := strings.CutPrefix(reply, "$EOF:"); ok && len(text) == served.MarkLen {
		return []byte(text), nil
	}
	return nil, fmt.Errorf("SYNC at %s: unexpected reply %.60q", from, reply)
}

// do sends a command, and returns the first line of the reply that is not empty. An error reply is a resp.Error.
func (n node) do(args []string) (string, error) {
	values := make([]resp.Value, len(args))
	for i, a := range args {
		values[i] = resp.BulkString(a)
	}
	if _, err := n.conn.Write(resp.Array(values...).AppendTo(nil, 2)); err != nil {
		return "", err
	}
	for {
		line, err := n.in.ReadSlice('\n')
		switch text := strings.TrimSpace(string(line)); {
		case errors.Is(err, io.EOF):
			return "", errors.New("the server closed the connection; if it needs TLS, use rediss://")
		case err != nil:
			return "", err
		case strings.HasPrefix(text, "-"):
			return "", resp.Error(text[1:])
		case text != "":
			return text, nil
		}
	}
}

// receive copies the file up to the mark.
func receive(in io.Reader, mark []byte, out io.Writer, progress func(int64)) (s Summary, err error) {
	var sum rdb.Checksum
	held := make([]byte, 0, tailLen+256<<10)
	for !bytes.HasSuffix(held, mark) {
		if err != nil {
			return s, brokenOff(held, err)
		}
		if ready := len(held) - tailLen; ready > 0 {
			if _, err := out.Write(held[:ready]); err != nil {
				return s, fmt.Errorf("write the file: %w", err)
			}
			sum, s.Bytes = sum.Add(held[:ready]), s.Bytes+int64(ready)
			held = held[:copy(held, held[ready:])]
		}
		var n int
		n, err = in.Read(held[len(held):cap(held)])
		if held = held[:len(held)+n]; progress != nil {
			progress(s.Bytes + int64(len(held)))
		}
	}
	held = held[:len(held)-len(mark)]
	end := len(held) - checksumLen
	if end < 1 || uint64(sum.Add(held[:end])) != binary.LittleEndian.Uint64(held[end:]) {
		return s, errors.New("the checksum is wrong: the file was damaged on its way")
	}
	if s.Written, err = readSummary(held[:end-1]); err != nil {
		return s, err
	}
	if _, err := out.Write(held); err != nil {
		return s, fmt.Errorf("write the file: %w", err)
	}
	s.Bytes += int64(len(held))
	return s, nil
}

func readSummary(tail []byte) (w rdb.Written, err error) {
	var target string
	note := strings.NewReader(lastNote(tail, served.SummaryNote))
	_, err = fmt.Fscanf(note, served.SummaryFormat, &w.Keys, &w.Libraries, &w.Dropped, &target)
	if err == nil && note.Len() > 0 {
		_, err = fmt.Fscanf(note, served.ModulesFormat, &w.Documents, &w.Filters)
	}
	var known bool
	if w.Target, known = rdb.ParseTarget(target); err != nil || !known {
		return w, errors.New("the file ends without a summary that this version can read")
	}
	return w, nil
}

func brokenOff(tail []byte, err error) error {
	if why := lastNote(tail, served.FailureNote); why != "" {
		return errors.New("the export failed: " + why)
	}
	return fmt.Errorf("the connection ended before the file was complete; see the node's log: %w", err)
}

// lastNote returns the value of the AUX field that ends tail; empty if there is no such field with this name.
func lastNote(tail []byte, name string) string {
	begin := rdb.AppendText(nil, name)
	at := bytes.LastIndex(tail, begin)
	if at < 0 {
		return ""
	}
	rest := tail[at+len(begin):]
	for lengthLen := 1; lengthLen <= min(2, len(rest)); lengthLen++ {
		if value := rest[lengthLen:]; bytes.Equal(rdb.AppendText(nil, value), rest) {
			return string(value)
		}
	}
	return ""
}
