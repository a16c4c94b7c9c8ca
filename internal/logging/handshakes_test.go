package logging

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestEachReasonIsLoggedOnceAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		var f Handshakes
		log := slog.New(slog.NewTextHandler(&out, nil))
		for minute := 1; minute <= 2; minute++ {
			for i := range 50 {
				client := &net.TCPAddr{IP: net.IPv4(127, 0, 0, byte(i))}
				for _, err := range []error{
					io.EOF, io.ErrUnexpectedEOF, &net.OpError{Op: "read", Err: syscall.ECONNRESET}, &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded},
					fmt.Errorf("tls: client offered only unsupported versions: [%x]", i),
					fmt.Errorf("tls: oversized record received with length %d", i),
					&net.OpError{Op: "remote error", Err: errors.New("tls: bad certificate")},
				} {
					f.Log(log, client, err)
				}
			}
			if lines := strings.Count(out.String(), "level=WARN"); lines != 3*minute {
				t.Fatalf("%d lines in %d minutes:\n%s", lines, minute, &out)
			}
			time.Sleep(time.Minute)
		}
		if !strings.Contains(out.String(), `bad certificate" left_out=49`) {
			t.Errorf("the repeats are not counted:\n%s", &out)
		}
	})
}
