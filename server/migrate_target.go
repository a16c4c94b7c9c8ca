package server

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net"
	"time"

	"github.com/rondokv/rondo/resp"
)

// migrateTarget is the connection of one MIGRATE to the server that gets the keys.
type migrateTarget struct {
	addr    string
	auth    [][]byte
	db      []byte
	timeout time.Duration // of each step, so a long transfer goes on as long as it makes progress

	conn net.Conn // nil before open
	in   *bufio.Reader
	out  *bufio.Writer
}

// open connects, logs in and selects the database, unless that is done. It waits for each reply, so that no key reaches another database.
// The connection is closed when ctx ends.
func (t *migrateTarget) open(ctx context.Context) resp.Error {
	if t.conn != nil {
		return ""
	}
	conn, err := (&net.Dialer{Timeout: t.timeout}).DialContext(ctx, "tcp", t.addr)
	if err != nil {
		return resp.ErrMigrateWrite
	}
	t.conn, t.in, t.out = conn, bufio.NewReader(conn), bufio.NewWriterSize(timedWriter{conn, t.timeout}, 64<<10)
	context.AfterFunc(ctx, t.close)
	if t.auth != nil {
		args := []string{"AUTH"}
		for _, a := range t.auth {
			args = append(args, string(a))
		}
		t.write(args...)
		if bad := cmp.Or(t.reply()); bad != "" {
			return bad
		}
	}
	t.write("SELECT", string(t.db))
	return cmp.Or(t.reply())
}

func (t *migrateTarget) close() {
	if t.conn != nil {
		_ = t.conn.Close() // only replies count as stored
	}
}

// write queues a command. The writer keeps its error for reply.
func (t *migrateTarget) write(args ...string) {
	_, _ = fmt.Fprintf(t.out, "*%d\r\n", len(args))
	for _, a := range args {
		_, _ = fmt.Fprintf(t.out, "$%d\r\n", len(a))
		_, _ = t.out.WriteString(a)
		_, _ = t.out.WriteString("\r\n")
	}
}

// reply sends the queued commands and reads one reply. refused is set for an error reply, and broken for anything else except OK.
func (t *migrateTarget) reply() (refused, broken resp.Error) {
	if t.out.Flush() != nil || t.conn.SetReadDeadline(time.Now().Add(t.timeout)) != nil {
		return "", resp.ErrMigrateWrite
	}
	line, err := t.in.ReadSlice('\n')
	switch line = bytes.TrimSuffix(line, []byte("\r\n")); {
	case err == nil && string(line) == "+OK":
		return "", ""
	case err == nil && bytes.HasPrefix(line, []byte("-")):
		return resp.TargetError(line[1:]), ""
	}
	return "", resp.ErrMigrateRead
}

// timedWriter gives each write a timeout of its own. A bufio.Writer passes it strings in pieces of its buffer's size.
type timedWriter struct {
	conn    net.Conn
	timeout time.Duration
}

func (w timedWriter) Write(p []byte) (int, error) {
	if err := w.conn.SetWriteDeadline(time.Now().Add(w.timeout)); err != nil {
		return 0, err
	}
	return w.conn.Write(p)
}
