package member

// KnowRegisters reports whether no member is too old for a link, as every member without transactions is.
//
// Deprecated: Use peer.Links.TooOld.
func (m *Membership) KnowRegisters() bool { return len(m.releases().tooOld) == 0 }

// KnowSpans reports whether no member is too old for a link, as every member without transactions over several slots is.
//
// Deprecated: Use peer.Links.TooOld.
func (m *Membership) KnowSpans() bool { return len(m.releases().tooOld) == 0 }

// KnowSettings reports whether no member is too old for a link, as every member without ring-wide settings and users is.
//
// Deprecated: Use peer.Links.TooOld.
func (m *Membership) KnowSettings() bool { return len(m.releases().tooOld) == 0 }
