package adminapi

// Mismatch is a difference in the security settings or the releases of two running nodes that keeps them apart.
type Mismatch string

// The mismatches between a member and the queried node.
const (
	MismatchGossipKey   Mismatch = "gossip-key"  // they have no key in common, or only one of them has a key
	MismatchPeerTLS     Mismatch = "peer-tls"    // only one of them has the setting
	MismatchCertificate Mismatch = "certificate" // one of them refuses the other's certificate
	MismatchRelease     Mismatch = "release"     // the member runs an earlier release
)

// mismatches names the members that are running, but cannot talk to the queried node.
func (j *judgement) mismatches() {
	const together = "Give the node that has changed its previous settings, and restart only that node. " +
		"To turn encryption on or off, stop all nodes together. Then wait for the ring: " + runWait
	for _, c := range []struct {
		mismatch     Mismatch
		reason, next string
	}{
		{MismatchRelease, "with an earlier release, which cannot share a cluster with this release",
			"Do not wait between the nodes, but restart all nodes with this release. Then wait for the ring: " + runWait},
		{MismatchGossipKey, "gossip with this node cannot be decrypted: gossip-key differs, or is set on only one side", together},
		{MismatchPeerTLS, "each link from this node is closed at once, probably because peer-tls is set on only one side", together},
		{MismatchCertificate, "links from this node fail, because one side refuses the certificate in the other side's peer-tls",
			"Read the log of this node, and correct the certificate or ca.crt. Then wait for the ring: " + runWait},
	} {
		if some := where(j.p.Members, func(m *Member) bool { return m.Mismatch == c.mismatch }); len(some) > 0 {
			j.find(Degraded, j.subject(some, "is", "are")+" running, but "+c.reason+".", c.next)
		}
	}
}
