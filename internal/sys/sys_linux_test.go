package sys

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

func connect(t *testing.T) (a, b net.Conn) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if a, err = net.Dial("tcp", l.Addr().String()); err == nil {
		b, err = l.Accept()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = a.Close(), b.Close() })
	return a, b
}

func TestSocketCarriesMoreThanItsBuffers(t *testing.T) {
	a, b := connect(t)
	want := make([]byte, 24<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(want) // never fails
	sent := make(chan error, 1)
	go func() {
		_, err := Socket(a).Write(want)
		sent <- errors.Join(err, a.Close())
	}()
	got, err := io.ReadAll(Socket(b))
	if err = errors.Join(err, <-sent); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d of %d bytes, %v", len(got), len(want), err)
	}
}

func TestSocketEnds(t *testing.T) {
	a, b := connect(t)
	s := Socket(a)
	if err := errors.Join(a.SetReadDeadline(time.Unix(1, 0)), b.Close()); err != nil {
		t.Fatal(err)
	}
	_, err := s.Read(make([]byte, 1))
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("read after the deadline: %v", err)
	}
	if err := a.SetReadDeadline(time.Time{}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("read from a closed connection: %v", err)
	}
	for err = nil; err == nil; {
		_, err = s.Write([]byte("x"))
	}
	if !errors.Is(err, syscall.EPIPE) && !errors.Is(err, syscall.ECONNRESET) {
		t.Errorf("write to a closed connection: %v", err)
	}
}

// While a call waits for a file lock, the only processor collects garbage and releases the lock.
func TestSlowLetsOthersRun(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	name := filepath.Join(t.TempDir(), "lock")
	lock := func() (*os.File, error) {
		f, err := os.Create(name)
		return f, errors.Join(err, Slow(syscall.SYS_FLOCK, f.Fd(), syscall.LOCK_EX))
	}
	first, err := lock()
	if err != nil {
		t.Fatal(err)
	}
	released := make(chan error, 1)
	go func() {
		runtime.GC()
		released <- first.Close()
	}()
	second, err := lock()
	if err = errors.Join(err, <-released, second.Close()); err != nil {
		t.Fatal(err)
	}
	if err := Slow(syscall.SYS_FSYNC, second.Fd()); !errors.Is(err, syscall.EBADF) {
		t.Errorf("sync of a closed file: %v", err)
	}
}

func TestLimitUnsent(t *testing.T) {
	const limit = 128 << 10
	a, _ := connect(t) // nobody reads
	LimitUnsent(a, limit)
	var unsent int
	var err error
	control := Raw(a).Control(func(fd uintptr) {
		for b := make([]byte, 4<<10); err == nil; {
			_, err = Write(fd, b)
		}
		if errors.Is(err, syscall.EAGAIN) {
			unsent, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQNSD)
		}
	})
	if err = errors.Join(err, control); err != nil || unsent == 0 || unsent > 2*limit {
		t.Errorf("the kernel has taken %d bytes that it cannot send; %v", unsent, err)
	}
}
