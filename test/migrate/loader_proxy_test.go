//go:build blackbox

package migrate

import (
	"bufio"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp/aof"
	"github.com/rondokv/rondo/test/harness"
)

// commandFault is what a commandProxy does to a command. Each fault closes the client's connection.
type commandFault uint8

const (
	faultNone        commandFault = iota
	faultLostCommand              // the server never gets the command
	faultLostReply                // the server runs the command
	faultLateCommand              // the server runs the command just before the next EXEC
)

// commandProxy passes connections on to a server, command by command.
type commandProxy struct {
	addr, server string

	mu     sync.Mutex
	seen   map[string]int
	decide func(name string, nth int, args [][]byte) commandFault // nth counts from 0; mu is held
	late   func()
}

func startCommandProxy(t *testing.T, server string, decide func(name string, nth int, args [][]byte) commandFault) *commandProxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	p := &commandProxy{addr: l.Addr().String(), server: server, seen: map[string]int{}, decide: decide}
	var serving sync.WaitGroup
	serving.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			serving.Go(func() { p.serve(client) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		serving.Wait()
	})
	return p
}

func (p *commandProxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.Dial("tcp", p.server)
	if err != nil {
		return
	}
	var replies sync.WaitGroup
	replies.Go(func() { _, _ = io.Copy(client, server) })
	// finish sends the last bytes, and waits until the server has run them.
	finish := func(last []byte) {
		_, _ = server.Write(last)
		_ = server.(*net.TCPConn).CloseWrite()
		replies.Wait()
		_, _ = io.Copy(io.Discard, server)
		_ = server.Close()
	}
	in := bufio.NewReader(client)
	var out []byte
	for commands := aof.NewReader(in); ; {
		args, err := commands.Next()
		if err != nil {
			finish(out)
			return
		}
		with := func() []byte { // after decide, which may change the arguments
			words := make([]string, len(args))
			for i := range args {
				words[i] = string(args[i])
			}
			return harness.AppendCommand(out, words...)
		}
		switch p.fault(strings.ToUpper(string(args[0])), args, func() { finish(with()) }) {
		case faultLostCommand:
			finish(out)
			return
		case faultLostReply:
			_ = client.SetWriteDeadline(time.Unix(1, 0))
			finish(with())
			return
		case faultLateCommand:
			return
		}
		out = with()
		if in.Buffered() == 0 {
			_, _ = server.Write(out) // an error ends the copy of the replies
			out = out[:0]
		}
	}
}

func (p *commandProxy) fault(name string, args [][]byte, deliver func()) commandFault {
	p.mu.Lock()
	defer p.mu.Unlock()
	if name == "EXEC" && p.late != nil {
		p.late()
		p.late = nil
		return faultNone
	}
	f := p.decide(name, p.seen[name], args)
	if p.seen[name]++; f == faultLateCommand {
		p.late = deliver
	}
	return f
}
