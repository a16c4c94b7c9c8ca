package server

import (
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/script"
)

// RedisVersion is the version of Redis whose replies Rondo matches byte for byte.
//
// Deprecated: clients see ReportedVersion.
const RedisVersion = "7.0.15"

// SyncOldLibraries gets the function libraries in sync with a node of a version without a catalog. send sends a question to that node's
// server. After nil, both nodes have the later set of libraries.
//
// Deprecated: such nodes cannot join a cluster any more, and the catalog replicates the libraries.
func SyncOldLibraries(libraries *script.Libraries, send func(ask.Question, []byte) ([]byte, error)) error {
	theirs, err := send(ask.LibrariesGet, nil)
	if err != nil {
		return err
	}
	ours := libraries.ExportSet()
	if script.SetStamp(ours) <= script.SetStamp(theirs) {
		return libraries.ImportSet(theirs)
	}
	_, err = send(ask.LibrariesPut, ours)
	return err
}

// Spanner runs the spanning transactions of a node.
//
// Deprecated: A server needs none. Node.Start and Node.Finish run these transactions.
type Spanner struct {
	Ready func() bool           // false turns transactions over several slots off
	Run   func([]*cluster.Span) // see cluster.RunSpans
}

// forExecutors returns nil for the zero Spanner.
func (s Spanner) forExecutors() *cluster.Spanner {
	if s.Ready == nil && s.Run == nil {
		return nil
	}
	return &cluster.Spanner{Ready: s.Ready, Run: s.Run}
}

// refuses reports whether a program has turned transactions over several slots off.
func (s Spanner) refuses() bool {
	own := s.forExecutors()
	return own != nil && !own.IsReady()
}

// SpannerOf returns the Spanner of a node.
//
// Deprecated: A server needs none. Node.Start and Node.Finish run these transactions.
func SpannerOf(n *cluster.Node) Spanner {
	return Spanner{
		Ready: func() bool { return true },
		Run:   func(spans []*cluster.Span) { cluster.RunSpans(n, spans) },
	}
}

// MayRead is MayReadIn for database 0.
//
// Deprecated: Use MayReadIn, since a user may be limited to databases.
func (l *Login) MayRead(key []byte) bool { return l.MayReadIn(0, key) }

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

// IsPassword reports whether a text is a password of the default user, even if that user is off.
//
// Deprecated: Use Logins.LogIn, which follows the ACL and logs failures.
func (s *Server) IsPassword(text string) bool { return s.users.Get(acl.DefaultUser).HasPassword(text) }
