package register

// Inline does nothing.
//
// Deprecated: An acceptor always stores small entries in its head.
func (*Acceptor) Inline() {}
