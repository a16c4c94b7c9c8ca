package conn

import (
	"io"
	"net"
	"testing"
)

func TestRefuse(t *testing.T) {
	here, there := net.Pipe()
	done := make(chan error, 1)
	go func() {
		err := Refuse(here, func() string { return "LOADING wait" })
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
