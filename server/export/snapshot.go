package export

import (
	"fmt"

	"github.com/rondokv/rondo/cluster/snapshot"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// Snapshots is the source of a file that is a snapshot. Only the goroutine that has called Run calls it.
type Snapshots interface {
	// Take may wait as long as a command does. The caller closes the Reader.
	Take() (*snapshot.Reader, error)
	// Wants reports whether a key belongs in the file.
	Wants(object.KeyRef) (bool, error)
}

// snapshotVisitor puts the elements of one key into the spool. It implements snapshot.Visitor.
type snapshotVisitor struct {
	Snapshots
	export   *export
	sections []kindSection
	row      []byte // memory for one row
}

// kindSection is the spooled elements with one type byte.
type kindSection struct {
	command.Section
	kind byte
}

// snapshot writes all keys of a new snapshot.
func (x *export) snapshot(from Snapshots) error {
	var r *snapshot.Reader
	err := x.retry(func() (err error) {
		r, err = from.Take()
		return err
	})
	if err != nil {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	defer r.Close()
	v := &snapshotVisitor{Snapshots: from, export: x}
	for {
		var k snapshot.Key
		var more bool
		err := x.retry(func() (err error) {
			x.spool.reset()
			v.sections = v.sections[:0]
			k, more, err = r.Next(v)
			return err
		})
		if err != nil || !more {
			return err
		}
		if err := v.write(&k); err != nil {
			return fmt.Errorf("key %.100q of database %d: %w", k.Ref.Name, k.Ref.DB, err)
		}
	}
}

func (v *snapshotVisitor) Tick() error {
	if err := v.export.tick(); err != nil {
		return FinalError{err}
	}
	return nil
}

func (v *snapshotVisitor) Element(sub, value []byte, expireAt int64) error {
	s := &v.export.spool
	if n := len(v.sections); n == 0 || v.sections[n-1].kind != sub[0] {
		v.sections = append(v.sections, kindSection{command.Section{Spool: s, From: s.size()}, sub[0]})
	}
	v.row = command.AppendRow(v.row[:0], command.Row{Sub: sub, Value: value, ExpireAt: expireAt})
	if err := s.add(v.row); err != nil {
		return FinalError{err}
	}
	v.sections[len(v.sections)-1].To = s.size()
	return nil
}

// write writes the key whose elements are in the spool.
func (v *snapshotVisitor) write(found *snapshot.Key) error {
	k, head := key{export: v.export, ref: found.Ref}, command.Page{Type: found.Type, ExpireAt: found.ExpireAt, String: found.String, Lacking: found.Lacking}
	first, end := command.Kinds(found.Type)
	if first == 0 {
		return k.writeWhole(&head)
	}
	parts := make([]command.Section, end-first)
	for i := range parts {
		parts[i].Spool = &v.export.spool
	}
	for _, s := range v.sections {
		if first <= s.kind && s.kind < end {
			parts[s.kind-first] = s.Section
		}
	}
	return k.encode(&head, parts)
}
