package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

// index has the facts of a manifest that need no private key. An encrypted backup stores the index in place of the manifest.
type index struct {
	Node      object.NodeID `json:"node"`
	Ring      string        `json:"ring,omitempty"` // a hash of the ring's document
	Bytes     int64         `json:"bytes"`
	Files     []string      `json:"files"` // their stored names
	Encrypted []byte        `json:"manifest"`

	sum   string           // for Member.Sum
	plain *backup.Manifest // nil: see Encrypted
}

func newIndex(b Backup, m *backup.Manifest) (*index, error) {
	x := &index{Node: m.Node, Bytes: m.Bytes(), Files: b.storedNames(m), sum: m.Sum, plain: m}
	d, err := m.Document()
	if d != nil {
		x.Ring = sumOf(fmt.Append(nil, d.Hash()))
	}
	return x, err
}

func (b Backup) storedNames(m *backup.Manifest) (names []string) {
	for _, f := range m.Files {
		names = append(names, b.storedName(m, f))
	}
	return names
}

// encodeManifest returns a plan or a manifest as it is stored. keys is nil for a backup that is not encrypted.
func encodeManifest(b Backup, m *backup.Manifest, keys *encryption.PublicKeys) ([]byte, error) {
	text, err := m.Encode()
	if err != nil || keys == nil {
		return text, err
	}
	x, err := newIndex(b, m)
	if err != nil {
		return nil, err
	}
	if x.Encrypted, err = keys.EncryptBytes(text); err != nil {
		return nil, err
	}
	return seal(x)
}

var goodFileName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9._-]{0,199}$`)

// decodeManifest returns a manifest whose names and checksums are safe to use in paths.
func decodeManifest(b Backup, key string, text []byte) (*backup.Manifest, error) {
	m, err := backup.Decode(text, b.Name)
	if errors.Is(err, backup.ErrNewer) {
		return nil, err
	} else if err != nil {
		return nil, &damageError{key, isDamaged}
	}
	for i, f := range m.Files {
		if !goodFileName.MatchString(f.Name) || !goodSum.MatchString(f.SHA256) || f.Bytes < 0 || i > 0 && f.Name <= m.Files[i-1].Name {
			return nil, &damageError{key, isDamaged}
		}
	}
	return m, nil
}

// decodeIndex reads either result of encodeManifest. It goes by the text, since the backup's record may be unreadable.
func decodeIndex(b Backup, key string, text []byte) (*index, error) {
	x := &index{sum: sumOf(text)}
	if unseal(text, x) && !slices.ContainsFunc(x.Files, func(name string) bool { return !goodSum.MatchString(name) }) {
		return x, nil
	}
	m, err := decodeManifest(b, key, text)
	if err != nil {
		return nil, err
	}
	return newIndex(b, m)
}

// readIndex reads the plan or the manifest of a member. It confirms damage by a second read.
func (r *Repository) readIndex(ctx context.Context, b Backup, node object.NodeID, suffix string) (*index, error) {
	x, err := r.readIndexOnce(ctx, b, node, suffix)
	if errors.Is(err, ErrDamaged) {
		return r.readIndexOnce(ctx, b, node, suffix)
	}
	return x, err
}

func (r *Repository) readIndexOnce(ctx context.Context, b Backup, node object.NodeID, suffix string) (*index, error) {
	key := b.nodeKey(node, suffix)
	text, err := r.read(ctx, key)
	if err != nil {
		return nil, err
	}
	x, err := decodeIndex(b, key, text)
	if err != nil {
		return nil, err
	}
	recorded, known := b.member(node)
	if x.Node != node || recorded.Sum != "" && recorded.Sum != x.sum || known && b.Encrypted() != (x.plain == nil) {
		return nil, &damageError{key, isDamaged}
	}
	return x, nil
}

// index returns the index of a member that has uploaded its files.
func (r *Repository) index(ctx context.Context, b Backup, node object.NodeID) (*index, error) {
	if _, ok := b.member(node); !ok {
		return nil, fmt.Errorf("node %s is not in the backup %s", hexID(node), b.Name)
	}
	x, err := r.readIndex(ctx, b, node, manifestSuffix)
	if errors.Is(err, objectstore.ErrAbsent) {
		return nil, &damageError{b.nodeKey(node, manifestSuffix), isMissing}
	}
	return x, err
}

// Manifest returns the manifest of a member of a finished backup. It fails with ErrKey if the backup cannot be decrypted.
func (r *Repository) Manifest(ctx context.Context, b Backup, node object.NodeID) (*backup.Manifest, error) {
	keys, err := r.keys.decrypter(ctx, b)
	if err != nil {
		return nil, err
	}
	x, err := r.index(ctx, b, node)
	if err != nil {
		return nil, err
	}
	if keys == nil {
		return x.plain, nil
	}
	key := b.nodeKey(node, manifestSuffix)
	text, err := io.ReadAll(keys.Decrypt(bytes.NewReader(x.Encrypted)))
	if err != nil {
		return nil, &damageError{key, isDamaged}
	}
	m, err := decodeManifest(b, key, text)
	if err == nil && (m.Node != node || !slices.Equal(b.storedNames(m), x.Files)) {
		return nil, &damageError{key, isDamaged}
	}
	return m, err
}
