package pubsub

// Upgraded reports whether every member has wire.FeatureLevel5.
//
// Deprecated: Every member that gets a link does. Use cluster.Node.AllHave for later levels.
func (x *Exchange) Upgraded() bool { return true }
