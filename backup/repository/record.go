package repository

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
)

// Backup is the record of a backup of a whole cluster.
type Backup struct {
	Name    string    `json:"name"`
	ID      string    `json:"id"` // tells backups of one name apart
	Began   time.Time `json:"began"`
	Cluster string    `json:"cluster"` // the setting cluster.name
	Ring    string    `json:"ring"`    // the id of the cluster, which a restore changes; of a node without a ring, the node's id
	Members []Member  `json:"members"`
	Missing []Member  `json:"missing,omitempty"` // members that were down

	// Extra says that the cluster has needed the backup outside any schedule. A lasting fault can cause many such backups.
	Extra bool `json:"extra,omitempty"`

	// Manual says that a command has asked for the backup. Release 0.8 writes neither it nor Lineage.
	Manual  bool    `json:"manual,omitempty"`
	Lineage Lineage `json:"lineage,omitzero"`

	PublicKeys []string `json:"public_keys,omitempty"` // that encrypt it, sorted; Begin sets them

	// SortsAs replaces Began in the order of the backups, if an earlier backup has a later time. Begin sets it.
	SortsAs time.Time `json:"sorts_as,omitzero"`

	Checkpoint // of all members; zero until the backup is finished, and if a member has an older release

	Finished bool   `json:"-"` // all of Members are in the repository
	Running  bool   `json:"-"` // it is unfinished, and a member was at work a moment ago
	Line     string `json:"-"` // the id of a node that stands for its Line; empty without a readable record
	Damage   string `json:"-"` // the damage that is known without reading the files; empty: none
}

// Checkpoint has the facts that a replay needs. They are not in the manifest, because older releases refuse a manifest with unknown fields.
type Checkpoint struct {
	// Taken begins before the checkpoint, and includes its latest stamp.
	Taken archive.Period `json:"taken,omitzero"`
	// PartitionSlots is the size of a partition, which a node without a ring stores nowhere else.
	PartitionSlots int `json:"partition_slots,omitempty"`
}

// Member is a node in a backup. Bytes and Sum are set once the backup is finished.
type Member struct {
	Node   object.NodeID `json:"node"`
	Name   string        `json:"name,omitempty"`
	Client string        `json:"client"`
	Bytes  int64         `json:"bytes,omitempty"`
	Sum    string        `json:"sum,omitempty"` // of its manifest
}

// Ref returns a name for Find that no other backup has.
func (b Backup) Ref() string { return b.Name + "@" + b.ID }

// sortTime orders the backups as they were made, even if a clock was wrong.
func (b Backup) sortTime() time.Time {
	if b.SortsAs.IsZero() {
		return b.Began
	}
	return b.SortsAs
}

// Encrypted reports whether the backup can be read only with a private key.
func (b Backup) Encrypted() bool { return len(b.PublicKeys) > 0 }

// Bytes returns the size of a finished backup, with the files that it shares with others.
func (b Backup) Bytes() (n int64) {
	for _, m := range b.Members {
		n += m.Bytes
	}
	return n
}

func (b Backup) key(name string) string { return backupsDir + "/" + b.Ref() + "/" + name }

func (b Backup) nodeKey(node object.NodeID, suffix string) string { return b.key(hexID(node) + suffix) }

func (b Backup) member(node object.NodeID) (Member, bool) {
	i := slices.IndexFunc(b.Members, func(m Member) bool { return m.Node == node })
	if i < 0 {
		return Member{}, false
	}
	return b.Members[i], true
}

func hexID(node object.NodeID) string { return fmt.Sprintf("%016x", uint64(node)) }

// parseRef returns a backup with only its name and id.
func parseRef(ref string) (Backup, bool) {
	name, id, _ := strings.Cut(ref, "@")
	return Backup{Name: name, ID: id}, backup.CheckName(name) == nil && goodID.MatchString(id)
}

// ErrDamaged is what errors.Is finds if a part of a backup is missing or has changed.
var ErrDamaged = errors.New("damaged")

// damageError names a key, and says what is wrong with it.
type damageError struct{ key, problem string }

func (e *damageError) Error() string        { return e.key + " " + e.problem }
func (e *damageError) Is(target error) bool { return target == ErrDamaged }

const (
	isMissing = "is missing"
	isDamaged = "is damaged"
)

// sealed is a stored record or index.
type sealed struct {
	Backup json.RawMessage `json:"backup"`
	Sum    string          `json:"sum"` // SHA-256 of Backup
}

func sumOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// seal returns the JSON of a value with a checksum.
func seal(value any) ([]byte, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return nil, err
	}
	return json.Marshal(sealed{Backup: text, Sum: sumOf(text)})
}

// unseal reads the result of seal, and reports whether it is whole.
func unseal(text []byte, value any) bool {
	var s sealed
	return json.Unmarshal(text, &s) == nil && s.Sum == sumOf(s.Backup) && json.Unmarshal(s.Backup, value) == nil
}

func (r *Repository) writeRecord(ctx context.Context, b Backup, name string) error {
	return r.writeSealed(ctx, b.key(name), b)
}

func (r *Repository) writeSealed(ctx context.Context, key string, value any) error {
	text, err := seal(value)
	if err != nil {
		return err
	}
	return r.write(ctx, key, text)
}

// readSealed confirms damage by a second read.
func (r *Repository) readSealed(ctx context.Context, key string, value any) error {
	for range 2 {
		if text, err := r.read(ctx, key); err != nil || unseal(text, value) {
			return err
		}
	}
	return &damageError{key, isDamaged}
}

// readRecord reads a record of the backup that has the name and id of at.
func (r *Repository) readRecord(ctx context.Context, at Backup, name string) (Backup, error) {
	text, err := r.read(ctx, at.key(name))
	if err != nil {
		return at, err
	}
	var b Backup
	if !unseal(text, &b) || b.Ref() != at.Ref() || !b.plausible() {
		return at, &damageError{at.key(name), isDamaged}
	}
	b.Finished = name == finishedName
	return b, nil
}

// plausible reports whether a record has members, and whether its texts are safe to print.
func (b Backup) plausible() bool {
	texts := b.Cluster + b.Ring + strings.Join(b.PublicKeys, "")
	for _, m := range slices.Concat(b.Members, b.Missing) {
		texts += m.Name + m.Client
	}
	return len(b.Members) > 0 && !strings.ContainsFunc(texts, unicode.IsControl)
}
