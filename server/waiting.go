package server

import (
	"fmt"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/server/command"
)

// defaultWaitingBytes is the default of Options.WaitingBytes.
const defaultWaitingBytes = 256 << 20

// errWaiting refuses an operation, before any of it is done, because the commands that wait for other nodes hold too many bytes.
var errWaiting = fmt.Errorf("server: commands wait for other nodes: %w", cluster.ErrOverloaded)

// crowded reports whether the commands that wait for other nodes hold so many bytes that no further one may begin. On a node that
// is alone none waits.
func (s *Server) crowded() bool { return s.waiting.Load() >= s.opt.WaitingBytes }

// wait adds the bytes of commands that begin to wait for other nodes, or subtracts them again (negative). A single command counts
// as at most half of the limit, so that it cannot shut out all others.
func (s *session) wait(bytes int64) {
	bytes = min(bytes, s.srv.opt.WaitingBytes/2)
	if bytes != 0 {
		s.pipe.waits += bytes
		s.srv.waiting.Add(bytes)
	}
}

// argFixed is roughly what a command takes in memory besides the bytes of its arguments.
const argFixed = 512

func argBytes(args [][]byte) int64 { return argFixed + int64(command.SizeOf(args)) }
