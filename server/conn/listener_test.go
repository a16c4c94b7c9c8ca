package conn

import (
	"io"
	"net"
	"testing"

	"github.com/rondokv/rondo/resp"
)

func TestRefuse(t *testing.T) {
	here, there := net.Pipe()
	done := make(chan error, 1)
	go func() {
		err := Refuse(here, "", func() string { return "LOADING wait" })
		_ = here.Close() // closing a pipe never fails
		done <- err
	}()
	go func() { _, _ = there.Write([]byte("PING\r\n*1\r\n$4\r\nPING\r\nQUIT\r\n")) }() // the replies show whether it worked
	got, err := io.ReadAll(there)
	if err != nil || string(got) != "-LOADING wait\r\n-LOADING wait\r\n+OK\r\n" {
		t.Errorf("%q, %v", got, err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
}

// The first byte comes alone where the caller has looked for TLS.
func TestRefuseNamesThePorts(t *testing.T) {
	here, there := net.Pipe()
	go func() {
		_ = Refuse(here, "+ports\r\n", func() string { return "LOADING wait" }) // the reply shows whether it worked
		_ = here.Close()
	}()
	go func() {
		_, _ = io.WriteString(there, resp.PortsQuestion[:1])
		_, _ = io.WriteString(there, resp.PortsQuestion[1:])
	}()
	if got, err := io.ReadAll(there); err != nil || string(got) != "+ports\r\n" {
		t.Errorf("%q, %v", got, err)
	}
}
