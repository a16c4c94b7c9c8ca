package replica

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/resp"
)

// silence is how long a source may send nothing. It is the default of repl-timeout; a source pings its replicas every 10 seconds.
const silence = time.Minute

// valkeyVersion is the newest Valkey whose snapshots are known to be readable. Valkey sends an older format, which has no TTLs of hash
// fields, to a replica that names no version, and aborts a snapshot with a key that the named version cannot hold. It puts commands into
// a snapshot only for a replica that offers to take them.
const valkeyVersion = "9.2.0"

// ErrForbidden means that the source does not let this user replicate.
var ErrForbidden = errors.New("the source forbids replication")

// reply is an error reply of the source. It is a redis.Error, so endpoint.Transient can judge it.
type reply string

func (r reply) Error() string { return string(r) }
func (reply) RedisError()     {}

// history names a point in a replication stream.
type history struct {
	ID     string `json:"id"`
	Offset int64  `json:"offset"`
}

// link is one connection to the source after PSYNC.
type link struct {
	conn net.Conn
	in   *bufio.Reader
	at   history // where the stream on this link begins
	full bool    // a snapshot comes first
}

// connect asks the source for the stream after a point, or for a snapshot if the point has no id.
func connect(ctx context.Context, source endpoint.Endpoint, from history) (*link, error) {
	conn, err := source.Dial(ctx)
	if err != nil {
		return nil, err
	}
	l := &link{conn: conn, in: bufio.NewReaderSize(patientReader{conn}, 256<<10), at: from}
	defer l.closeWith(ctx)()
	if err := l.handshake(source); err != nil {
		l.close()
		return nil, err
	}
	return l, nil
}

func (l *link) handshake(source endpoint.Endpoint) error {
	login, err := source.Login()
	if err != nil {
		return err
	}
	if login != nil {
		if _, err := l.call(login...); err != nil {
			return err
		}
	}
	if _, err := l.call("REPLCONF", "capa", "eof", "capa", "psync2"); err != nil {
		return forbidden(err)
	}
	if _, err := l.call("REPLCONF", "version", valkeyVersion); err != nil && endpoint.Code(err) == "" { // Redis refuses it
		return err
	}
	request := []string{"PSYNC", "?", "-1"}
	if l.at.ID != "" {
		request = []string{"PSYNC", l.at.ID, strconv.FormatInt(l.at.Offset+1, 10)}
	}
	answer, err := l.call(request...)
	if err != nil {
		return forbidden(err)
	}
	if id, ok := strings.CutPrefix(answer, "+CONTINUE"); ok {
		if id != "" { // after a failover, the same history has a new id
			l.at.ID = strings.TrimSpace(id)
		}
		return nil
	}
	if _, err := fmt.Sscanf(answer, "+FULLRESYNC %s %d", &l.at.ID, &l.at.Offset); err != nil {
		return fmt.Errorf("%w: it answers PSYNC with %.80q", ErrForbidden, answer)
	}
	l.full = true
	return nil
}

// forbidden marks an error reply that will not change by itself.
func forbidden(err error) error {
	if endpoint.Code(err) != "" && !endpoint.Transient(err) {
		return fmt.Errorf("%w: %w", ErrForbidden, err)
	}
	return err
}

// call sends a command whose reply is one line.
func (l *link) call(words ...string) (string, error) {
	if err := l.send(words...); err != nil {
		return "", err
	}
	return l.line()
}

func (l *link) send(words ...string) error {
	args := make([]resp.Value, len(words))
	for i, word := range words {
		args[i] = resp.BulkString(word)
	}
	command := resp.Array(args...)
	if err := l.conn.SetWriteDeadline(time.Now().Add(silence)); err != nil {
		return err
	}
	_, err := l.conn.Write(command.AppendTo(nil, 2))
	return err
}

// line returns the next line that is not empty. The source sends empty lines while it prepares a snapshot.
func (l *link) line() (string, error) {
	for {
		raw, err := l.in.ReadSlice('\n')
		if err != nil {
			return "", err
		}
		text := strings.TrimSpace(string(raw))
		if failure, ok := strings.CutPrefix(text, "-"); ok {
			return "", reply(failure)
		} else if text != "" {
			return text, nil
		}
	}
}

// copySnapshot writes the snapshot to w. The source either gives its length first, or ends it with a mark that it gives first.
func (l *link) copySnapshot(w io.Writer) error {
	header, err := l.line()
	if err != nil {
		return err
	}
	if mark, ok := strings.CutPrefix(header, "$EOF:"); ok && mark != "" {
		return copyUntil(w, l.in, []byte(mark))
	}
	size, err := strconv.ParseInt(strings.TrimPrefix(header, "$"), 10, 64)
	if err != nil || size < 0 {
		return fmt.Errorf("the source begins its snapshot with %.80q", header)
	}
	_, err = io.CopyN(w, l.in, size)
	return err
}

// copyUntil copies up to a mark, and consumes the mark.
func copyUntil(w io.Writer, in *bufio.Reader, mark []byte) error {
	for {
		if _, err := in.Peek(len(mark)); err != nil {
			return err
		}
		seen, _ := in.Peek(in.Buffered()) // cannot fail
		data, _, found := bytes.Cut(seen, mark)
		used := len(data) + len(mark)
		if !found { // the last bytes may begin the mark
			used = len(seen) - len(mark) + 1
			data = seen[:used]
		}
		if _, err := w.Write(data); err != nil {
			return err
		}
		if _, err := in.Discard(used); err != nil || found {
			return err
		}
	}
}

// closeWith closes the link when the context ends, until the returned function is called.
func (l *link) closeWith(ctx context.Context) (stop func() bool) {
	return context.AfterFunc(ctx, l.close)
}

func (l *link) close() { _ = l.conn.Close() } // only acknowledgements are lost

// patientReader fails when the source has been silent for too long.
type patientReader struct{ conn net.Conn }

func (r patientReader) Read(p []byte) (int, error) {
	if err := r.conn.SetReadDeadline(time.Now().Add(silence)); err != nil {
		return 0, err
	}
	return r.conn.Read(p)
}
