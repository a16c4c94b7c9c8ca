package conn

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/rondokv/rondo/resp"
)

// refuseIdle is how long a refused connection may be idle.
const refuseIdle = time.Minute

// Refuse answers every command of a connection with an error, until the client or conn ends. It is for a node that does not serve
// yet, so that clients learn why. text is called for each reply, and returns the error with its code. Refuse keeps only a few
// kilobytes of a command, however long that is. ports is as in Group.
func Refuse(conn net.Conn, ports string, text func() string) error {
	var r resp.Discarder
	var out []byte
	room := make([]byte, 4096)
	question, asks := resp.PortsQuestion, ports != "" // the rest of the question, while all bytes so far are its beginning
	for {
		if err := conn.SetDeadline(time.Now().Add(refuseIdle)); err != nil {
			return err
		}
		n, err := conn.Read(room)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if asks {
			if question, asks = strings.CutPrefix(question, string(room[:n])); question == "" {
				_, err := io.WriteString(conn, ports)
				return err
			}
		}
		commands, end := r.Discard(room[:n])
		out = out[:0]
		if commands > 0 {
			line := fmt.Appendf(nil, "-%s\r\n", text())
			for range commands {
				out = append(out, line...)
			}
		}
		if _, err := conn.Write(append(out, end...)); err != nil || end != "" {
			return err
		}
	}
}
