package sentinel

import (
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/node/sentinel/choice"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/conn"
)

// StackExchange.Redis can fail over only to a replica that it knows. So it gets the data ports of the other nodes as its replicas, which
// are its standbys. It asks a port for its role when it connects, so a port closes the connection when that role changes.

// isStackExchange takes a name from CLIENT SETINFO LIB-NAME.
func isStackExchange(library string) bool { return strings.HasPrefix(library, "SE.Redis") }

// promoteNotice is the time for a client's old master to give up its role. With two masters, the client would use both in turn.
const promoteNotice = 3 * updateEvery

var _ server.TrackedListener = (*DataPort)(nil)

// shownRoles are the roles that a data port has shown to the connections that need standbys.
type shownRoles struct {
	mu  sync.Mutex
	all map[*conn.Conn]shownRole
}

type shownRole struct {
	master   bool
	outdated time.Time // since when; zero while the role is right
}

// MasterOf implements server.TrackedListener.
func (p *DataPort) MasterOf(c *conn.Conn, library string, probes bool) string {
	if !probes && !isStackExchange(library) {
		return ""
	}
	p.roles.mu.Lock()
	defer p.roles.mu.Unlock()
	master := p.otherMaster()
	if p.roles.all == nil {
		p.roles.all = make(map[*conn.Conn]shownRole)
	}
	if _, known := p.roles.all[c]; !known { // a later answer may be for the application, and not for its library
		p.roles.all[c] = shownRole{master: master == ""}
	}
	return master
}

// otherMaster returns the address of the master of choice.WithStandbys; empty if this node has that role, and Own if it does not know.
func (p *DataPort) otherMaster() string {
	switch a := p.Directory.assign(choice.WithStandbys); {
	case a == nil:
		return p.Own
	case a.master.Data != p.Own:
		return a.master.Data
	}
	return ""
}

// updateRoles closes the connections whose role is outdated, and returns choice.Report.Connections.
func (p *DataPort) updateRoles() int {
	p.roles.mu.Lock()
	defer p.roles.mu.Unlock()
	maps.DeleteFunc(p.roles.all, func(c *conn.Conn, _ shownRole) bool { return c.Ended() })
	if len(p.roles.all) == 0 {
		return 0
	}
	if master := p.otherMaster(); master != p.Own { // a port without a master soon closes all its connections
		for c, shown := range p.roles.all {
			p.roles.all[c] = shown.follow(c, shown.master == (master == ""))
		}
	}
	return len(p.roles.all)
}

// follow closes a connection whose role is not right, and returns the new state.
func (r shownRole) follow(c *conn.Conn, right bool) shownRole {
	switch {
	case right:
		r.outdated = time.Time{}
		return r
	case r.outdated.IsZero():
		r.outdated = time.Now()
	}
	switch outdatedFor := time.Since(r.outdated); {
	case outdatedFor >= promoteNotice+replyGrace:
		c.Shutdown()
	case outdatedFor >= promoteNotice || r.master:
		c.StopReading()
	}
	return r
}
