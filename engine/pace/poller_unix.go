//go:build unix

package pace

import (
	"os"
	"syscall"
)

// poller waits for Go's network poller, by a byte that it sends to itself.
type poller struct{ in, out *os.File }

// newPoller returns one that does not wait if there are no file descriptors.
func newPoller() poller {
	in, out, _ := os.Pipe() // nil files refuse every call
	return poller{in, out}
}

// wait returns when the network has been polled. One goroutine at a time calls it.
func (p poller) wait() {
	in, err := p.in.SyscallConn()
	if err != nil {
		return
	}
	var b [1]byte
	sent := false
	_ = in.Read(func(fd uintptr) (done bool) { // an error says that it is closed
		if sent {
			_, _ = syscall.Read(int(fd), b[:]) // the byte is there
			return true
		}
		_, err := p.out.Write(b[:])
		sent = true
		return err != nil
	})
}

func (p poller) close() { _, _ = p.in.Close(), p.out.Close() } // nothing is lost
