package server

// ClientSlots counts connections that another package serves towards maxclients, so that all clients together leave the store its
// file descriptors. Any goroutine may use it.
//
// Deprecated: such connections can lock out the server's own clients. Give the other port a limit of its own, such as Clients.Limit.
type ClientSlots struct{ srv *Server }

// ClientSlotsOf returns the client slots of a server.
func ClientSlotsOf(s *Server) ClientSlots { return ClientSlots{s} }

// Take counts one connection. It returns false if maxclients is reached.
func (c ClientSlots) Take() bool { return c.srv.sessions.reserve(c.srv.live.Load().MaxClients) }

// Release undoes a successful Take.
func (c ClientSlots) Release() { c.srv.sessions.unreserve() }
