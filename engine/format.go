package engine

// previousFormat is the format that a store with Options.DeferFormat has until its Format is raised.
const previousFormat = 8

// Format is the version of a store's directory.
type Format struct{ id *identityFile }

// NewFormat returns the format of an open store.
func NewFormat(s *Store) Format { return Format{s.id} }

// Raise gives the directory IdentityFormat, so that older builds refuse it.
func (f Format) Raise() error {
	if !f.id.get().Previous {
		return nil
	}
	return f.id.update(func(id *identity) { id.Previous = false })
}
