package causal

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"math"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
	"github.com/rondokv/rondo/resp"
)

// MaxText is the length of the longest text that Open reads. It is enough for over 20,000 actors.
const MaxText = 1 << 20

const (
	version  = 1
	sealSize = 16
)

// The errors of Open, as clients get them.
const (
	ErrTooLong   resp.Error = "BADCTX the context is longer than 1 MiB; pass the context from GETCTX unchanged"
	ErrMalformed resp.Error = "BADCTX the argument is not a context; pass the context from GETCTX unchanged"
	ErrVersion   resp.Error = "BADCTX the context is damaged, or has a version that this node does not know; get a new context with GETCTX"
	ErrForeign   resp.Error = "BADCTX the context is damaged, or belongs to another key, database or cluster; get a new context with GETCTX"
)

// Seal returns the text of a context of key. REQUIRES: dots are sorted by actor.
func Seal(secret object.Secret, key object.KeyRef, dots []object.Dot) []byte {
	b := append(make([]byte, 0, 1+len(dots)*24+sealSize), version)
	for _, d := range dots {
		b = binary.BigEndian.AppendUint64(b, uint64(d.Actor.HLC))
		b = binary.AppendUvarint(b, uint64(d.Actor.Node))
		b = binary.AppendUvarint(b, uint64(d.Actor.Inc))
		b = binary.AppendUvarint(b, d.Seq)
	}
	return base64.RawURLEncoding.AppendEncode(nil, append(b, sealOf(secret, key, b)...))
}

// Open returns the dots of a text that Seal made with the same secret and key, or the reason why the text is refused. The empty text is
// the context of a writer that has seen nothing.
func Open(secret object.Secret, key object.KeyRef, text []byte) ([]object.Dot, resp.Error) {
	switch {
	case len(text) == 0:
		return nil, ""
	case len(text) > MaxText:
		return nil, ErrTooLong
	}
	b, err := base64.RawURLEncoding.Strict().AppendDecode(nil, text)
	// The decoder skips line breaks, which only the length shows.
	if err != nil || base64.RawURLEncoding.EncodedLen(len(b)) != len(text) || len(b) < 1+sealSize {
		return nil, ErrMalformed
	}
	body, seal := b[:len(b)-sealSize], b[len(b)-sealSize:]
	switch {
	case body[0] != version:
		return nil, ErrVersion
	case !hmac.Equal(seal, sealOf(secret, key, body)):
		return nil, ErrForeign
	}
	return readDots(body[1:])
}

// readDots checks the order although the seal has matched: the dots become part of a stored row.
func readDots(b []byte) (dots []object.Dot, bad resp.Error) {
	r := codec.NewReader(b, ErrMalformed)
	var last object.Stamp
	for r.Len() > 0 {
		actor := object.Stamp{
			HLC:  object.HLC(r.Uint64()),
			Node: object.NodeID(r.Uvarint(math.MaxUint64)),
			Inc:  object.Incarnation(r.Uvarint(math.MaxUint64)),
		}
		r.Require(last.Before(actor))
		dots, last = append(dots, object.Dot{Actor: actor, Seq: r.Uvarint(math.MaxInt64)}), actor
	}
	if r.End() != nil {
		return nil, ErrMalformed
	}
	return dots, ""
}

func sealOf(secret object.Secret, key object.KeyRef, body []byte) []byte {
	sealingKey := sha256.Sum256(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte("rondo context"), secret.K0), secret.K1))
	mac := hmac.New(sha256.New, sealingKey[:])
	mac.Write(binary.BigEndian.AppendUint64([]byte{key.DB}, uint64(len(key.Name))))
	mac.Write(key.Name)
	mac.Write(body)
	return mac.Sum(nil)[:sealSize]
}
