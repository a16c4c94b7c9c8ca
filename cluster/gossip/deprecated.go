package gossip

// CheckForOlder is Check with the limit of releases up to 0.4.
//
// Deprecated: These releases get no link. Use Check.
func (m Meta) CheckForOlder() error {
	if err := m.Check(); err != nil {
		return err
	}
	return m.checkSpace(fullListSpace)
}
