package peer

import (
	"crypto/x509"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"syscall"

	"github.com/rondokv/rondo/datatype/object"
)

// Mismatch is a difference in the security settings or the releases that keeps two running nodes apart.
type Mismatch uint8

// The mismatches.
const (
	NoMismatch Mismatch = iota
	// OneSidedTLS means that the peer closes each connection without an answer, as it does if only one of the two nodes has TLS.
	OneSidedTLS
	// BadCertificate means that one of the two nodes refuses the certificate of the other node.
	BadCertificate
	// NoPassword means that this node waits for admission, and lacks the password that the peer demands.
	NoPassword
	// OpenCluster means that this node waits for admission, and has a password although the peer's cluster has none.
	OpenCluster
	// NoCertificates means that this node waits for admission, and does not demand client certificates as the peer does.
	NoCertificates
	// OldRelease means that the peer is refused with ErrOldRelease.
	OldRelease
)

// lastingAfter is how many attempts in a row show a mismatch. A node that is stopping closes one or two connections without an answer.
const lastingAfter = 3

// Mismatch returns why the last attempts to connect to a peer have failed.
func (l *Links) Mismatch(id object.NodeID) Mismatch {
	if k := (*l.links.Load())[id]; k != nil {
		return Mismatch(k.mismatch.lasting.Load())
	}
	return NoMismatch
}

// mismatchWatch follows the attempts to connect of one link.
type mismatchWatch struct {
	lasting atomic.Uint32 // a Mismatch

	// Only the link's goroutine uses these fields.
	last  Mismatch
	times int // in a row
}

// note takes the result of each attempt.
func (w *mismatchWatch) note(err error) {
	if m := mismatchOf(err); m != w.last {
		w.last, w.times = m, 0
		w.lasting.Store(uint32(NoMismatch))
	}
	w.times++
	if w.times >= lastingAfter {
		w.lasting.Store(uint32(w.last))
	}
}

func mismatchOf(err error) Mismatch {
	op, isOp := errors.AsType[*net.OpError](err)
	refused, isRefusal := errors.AsType[*RefusedError](err)
	switch {
	case isOp && op.Op == "remote error", // a TLS alert
		isRefusal && refused.Reason == RefusedIdentity,
		errors.Is(err, ErrIdentity),
		errors.As(err, new(x509.UnknownAuthorityError)),
		errors.As(err, new(x509.CertificateInvalidError)):
		return BadCertificate
	case isRefusal && refused.Reason == RefusedPassword:
		return NoPassword
	case isRefusal && refused.Reason == RefusedOpen:
		return OpenCluster
	case isRefusal && refused.Reason == RefusedLax:
		return NoCertificates
	case errors.Is(err, ErrOldRelease):
		return OldRelease
	case errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNRESET):
		return OneSidedTLS
	}
	return NoMismatch
}
