package acl

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math"

	"github.com/rondokv/rondo/internal/codec"
	"github.com/rondokv/rondo/server/rights"
)

// A user is stored in these bytes:
//
//	user  = version u8 (1) | name | flags u8 | payloads u8 | count | SHA-256 ... | levels | rights
//	flags = 1 off, plus 2 nopass
//	name, levels = uvarint length | bytes; the count is a uvarint
//
// levels is the value of the modifier level=. Package rights describes the rights. A rate is a rider of the rights, such as rate=2000.
const (
	userVersion = 1

	flagOff    = 1
	flagNoPass = 2
)

// ErrEncoding says that bytes are no user that this build can read.
var ErrEncoding = errors.New("acl: a user is malformed, or in the format of a later release")

// Encode returns all of the user. Equal users have equal bytes.
func (u *User) Encode() []byte {
	var flags byte
	if u.Off {
		flags |= flagOff
	}
	if u.NoPass {
		flags |= flagNoPass
	}
	b := append(appendText([]byte{userVersion}, u.Name), flags, byte(u.Payloads))
	b = binary.AppendUvarint(b, uint64(len(u.Passwords)))
	for i := range u.Passwords {
		b = append(b, u.Passwords[i][:]...)
	}
	stored := u.Rights
	if u.Rate > 0 {
		stored = stored.WithRider(u.rateWord())
	}
	return stored.Append(appendText(b, u.Levels.Words()))
}

func appendText(dst []byte, text string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(text))), text...)
}

// DecodeUser is the inverse of Encode. The user shares no bytes with b. The error is ErrEncoding.
func DecodeUser(b []byte) (*User, error) {
	in := codec.NewReader(b, ErrEncoding)
	in.Require(in.Uint8() == userVersion)
	u := &User{Name: string(in.Bytes())}
	flags := in.Uint8()
	u.Off, u.NoPass, u.Payloads = flags&flagOff != 0, flags&flagNoPass != 0, Payloads(in.Uint8())
	in.Require(flags <= flagOff|flagNoPass && u.Payloads <= PayloadsSkip)
	for range in.Count(sha256.Size, math.MaxInt) {
		var sum [sha256.Size]byte
		copy(sum[:], in.Take(sha256.Size))
		u.Passwords = append(u.Passwords, sum)
	}
	levels, bad := u.Levels.Parse(bytes.Fields(in.Bytes()))
	in.Require(bad == "")
	u.Levels, u.Rights = levels, rights.Read(&in)
	in.Require(u.modifyRate(u.Rights.CutRider(rateModifier)) == "")
	if err := in.End(); err != nil {
		return nil, err
	}
	return u, nil
}
