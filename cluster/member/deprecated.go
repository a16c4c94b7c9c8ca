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

// AllReadPages reports whether every member reads strings that are stored as pages.
//
// Deprecated: Every member that gets a link does.
func (m *Membership) AllReadPages() bool { return true }

// Upgraded reports whether every member has wire.FeatureLevel3.
//
// Deprecated: Every member that gets a link does.
func (m *Membership) Upgraded() bool { return true }

// OlderMembers reports that a member may be below wire.FeatureLevel4.
//
// Deprecated: Such a member gets no link.
func (m *Membership) OlderMembers() bool { return false }
