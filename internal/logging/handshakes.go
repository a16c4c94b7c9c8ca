package logging

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"unicode"
)

// Handshakes logs failed TLS handshakes. It warns once a minute about each reason, so that an operator sees a wrong certificate,
// but scanners and health checks cannot flood the log. The zero value is ready, and is safe for concurrent use.
type Handshakes struct{ repeats Repeats }

// Log reports a failed handshake. A client that has left or was silent, and a repeated reason, get only a debug line.
func (h *Handshakes) Log(log *slog.Logger, client net.Addr, err error) {
	level, attrs := slog.LevelDebug, []any{"client", client.String(), "err", err}
	if !isTransport(err) {
		if admitted, leftOut := h.repeats.Admit(reason(err)); admitted {
			level, attrs = slog.LevelWarn, append(attrs, "left_out", leftOut)
		}
	}
	log.Log(context.Background(), level, "TLS handshake failed", attrs...)
}

// isTransport reports whether the connection has failed below TLS. Package tls wraps its alerts in a net.OpError too.
func isTransport(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op != "remote error" && op.Op != "local error"
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
}

// reason returns an error's text without the parts that a client chooses: lists, names and numbers.
func reason(err error) string {
	text := err.Error()
	if i := strings.IndexAny(text, `["(`); i >= 0 {
		text = text[:i]
	}
	return strings.Map(func(r rune) rune {
		if unicode.IsDigit(r) {
			return -1
		}
		return r
	}, text)
}
