package encryption

import (
	"bytes"
	"fmt"
	"io"

	"filippo.io/age"
)

// The format adds a tag to each chunk of a file. An empty file has one chunk.
const (
	chunkBytes = 64 << 10
	tagBytes   = 16
)

// PublicKeys encrypt files, so that each of their private keys can read them. They are safe for concurrent use.
type PublicKeys struct {
	recipients []age.Recipient
	emptyBytes int64 // the size of an encrypted empty file
}

// ParsePublicKeys reads one or more keys that begin with age1.
func ParsePublicKeys(texts []string) (*PublicKeys, error) {
	k := new(PublicKeys)
	for _, text := range texts {
		r, err := age.ParseX25519Recipient(text)
		if err != nil {
			return nil, fmt.Errorf("the public key %.12s... has a typing error: copy it again from its key file", text)
		}
		k.recipients = append(k.recipients, r)
	}
	empty, err := k.EncryptBytes(nil)
	k.emptyBytes = int64(len(empty))
	return k, err
}

// Size returns the size of a file after encryption.
func (k *PublicKeys) Size(plain int64) int64 {
	return k.emptyBytes + plain + max(plain-1, 0)/chunkBytes*tagBytes
}

// Encrypt returns the encrypted content of r. If r fails, the result fails with that error before its end.
func (k *PublicKeys) Encrypt(r io.Reader) (io.Reader, error) {
	return age.EncryptReader(r, k.recipients...)
}

// EncryptBytes is Encrypt for a small file.
func (k *PublicKeys) EncryptBytes(plain []byte) ([]byte, error) {
	r, err := k.Encrypt(bytes.NewReader(plain))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
