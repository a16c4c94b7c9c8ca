// Package tlslog logs failed TLS handshakes, so that an operator sees a wrong certificate, but scanners and health checks cannot flood the log.
package tlslog
