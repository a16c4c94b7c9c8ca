package server

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// A batch of MIGRATE ends at either limit. Its keys share one round trip to the target.
const (
	migrateBatchKeys  = 128
	migrateBatchBytes = 1 << 20
)

// migration is one MIGRATE: https://redis.io/commands/migrate. It holds no lock while it talks to the target. Instead it watches each key,
// and deletes the key only if it is still the version that the target has stored.
type migration struct {
	resp.MigrateOptions
	s      *session
	target migrateTarget
	batch  []migratedKey
	bytes  int        // of the batch's payloads
	failed resp.Error // the first failure of a single key; the other keys are still moved
}

type migratedKey struct {
	name    []byte
	payload string
	ttl     int64             // ms; 0 for none
	watched []command.Watched // empty with COPY
}

func migrateCommand(s *session, _ *resp.Command, args [][]byte) resp.Value {
	if s.tx.open { // a transaction holds its locks from its first command to its last
		s.tx.failed = true
		return resp.ErrNotAllowedMulti.Value()
	}
	options, bad := resp.ParseMigrate(args)
	if bad != "" {
		return bad.Value()
	}
	_, isDB := resp.ParseInt(args[4])
	ms, isTimeout := resp.ParseInt(args[5])
	if !isDB || !isTimeout {
		return resp.ErrNotInteger.Value()
	}
	if ms <= 0 {
		ms = 1000
	}
	if slot, keyed, one := s.argsSlot(s.srv.table.named["migrate"], args); keyed && one {
		if to := s.redirect(slot, false); to != "" {
			return to.Value()
		}
	}
	m := migration{MigrateOptions: options, s: s, target: migrateTarget{
		addr: net.JoinHostPort(string(args[1]), string(args[2])), auth: options.Auth, db: args[4],
		timeout: time.Duration(min(ms, math.MaxInt32)) * time.Millisecond,
	}}

	ctx, cancel := context.WithCancel(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() {
		select {
		case <-ctx.Done():
		case <-s.srv.closed:
		case <-s.conn.Done():
		}
		cancel()
	})
	defer watcher.Wait()
	defer cancel()
	defer m.target.close()
	return m.run(ctx, args[options.FirstKey:options.LastKey+1])
}

func (m *migration) run(ctx context.Context, names [][]byte) resp.Value {
	seen, found := make(map[string]bool), false
	for i, name := range names {
		if !seen[string(name)] {
			seen[string(name)] = true
			m.failed = cmp.Or(m.failed, m.export(name))
		}
		if len(m.batch) == migrateBatchKeys || m.bytes >= migrateBatchBytes || i == len(names)-1 && len(m.batch) > 0 {
			if bad := m.send(ctx); bad != "" {
				return bad.Value()
			}
			m.batch, m.bytes, found = nil, 0, true
		}
	}
	switch {
	case m.failed != "":
		return m.failed.Value()
	case !found:
		return resp.Simple("NOKEY")
	}
	return resp.OK()
}

// export adds a key to the batch, unless the key is missing.
func (m *migration) export(name []byte) resp.Error {
	k := migratedKey{name: name}
	if !m.Copy {
		watched, bad := m.s.exec.Versions([]object.KeyRef{{DB: m.s.db, Name: name}})
		if bad != "" {
			return bad
		}
		k.watched = watched
	}
	replies, bad := m.transact(&k, "dump", "pttl")
	if bad != "" || replies[0].IsNil() {
		return bad
	}
	if k.payload = replies[0].Str; replies[1].Int >= 0 {
		k.ttl = max(replies[1].Int, 1)
	}
	m.batch, m.bytes = append(m.batch, k), m.bytes+len(k.payload)
	return ""
}

// transact runs commands on a key as one transaction, provided that the key has its watched version.
func (m *migration) transact(k *migratedKey, commands ...string) ([]resp.Value, resp.Error) {
	x := execution{s: m.s}
	for _, name := range commands {
		x.queue = append(x.queue, queued{m.s.srv.table.named[name], [][]byte{[]byte(name), k.name}})
	}
	bad := x.prepare(k.watched, false)
	if bad != "" {
		return nil, bad
	}
	reply := x.run()
	if reply.IsNil() {
		return nil, resp.ErrMigrateChanged
	}
	for _, r := range append([]resp.Value{reply}, reply.Elems...) {
		if r.IsError() {
			return nil, resp.Error(r.Str)
		}
	}
	return reply.Elems, ""
}

// send gives the batch to the target, and deletes each key that the target has stored. After an error the connection is of no more use.
func (m *migration) send(ctx context.Context) resp.Error {
	if bad := m.target.open(ctx); bad != "" {
		return bad
	}
	restore := "RESTORE"
	if m.s.mode == clusterMode && !m.s.exec.Topology.Standalone() {
		restore = "RESTORE-ASKING"
	}
	for _, k := range m.batch {
		args := []string{restore, string(k.name), strconv.FormatInt(k.ttl, 10), k.payload}
		if m.Replace {
			args = append(args, "REPLACE")
		}
		m.target.write(args...)
	}
	for i := range m.batch {
		refused, bad := m.target.reply()
		if bad != "" {
			return bad
		}
		if refused == "" && !m.Copy {
			_, refused = m.transact(&m.batch[i], "del")
		}
		m.failed = cmp.Or(m.failed, refused)
	}
	return ""
}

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
