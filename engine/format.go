package engine

import "cmp"

// The formats of releases 0.3 to 0.6.
const formatOf03, formatOf04, formatOf05, formatOf06 = 8, 11, 12, 13

// deferredFormat returns the format that a store with Options.DeferFormat keeps until its Format is raised: that of the oldest of these
// releases that can open it. It returns 0 if none can.
func deferredFormat(found uint32) uint32 {
	switch {
	case found <= formatOf03:
		return formatOf03
	case found <= formatOf04:
		return formatOf04
	case found <= formatOf05:
		return formatOf05
	case found <= formatOf06:
		return formatOf06
	}
	return 0
}

func (id identity) format() uint32 { return cmp.Or(id.Deferred, IdentityFormat) }

// Format is the version of a store's directory.
type Format struct {
	id    *identityFile
	heads *keyHeads
}

// NewFormat returns the format of an open store.
func NewFormat(s *Store) Format { return Format{s.id, &s.heads} }

// Raise gives the directory IdentityFormat, so that older builds refuse it.
func (f Format) Raise() error {
	if f.id.get().Deferred == 0 {
		return nil
	}
	err := f.id.update(func(id *identity) { id.Deferred = 0 })
	if err == nil {
		f.heads.allowed.Store(true)
	}
	return err
}
