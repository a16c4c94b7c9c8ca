package oldmap

// Connection is the entry of an open connection in a Ledger. The zero value is in no ledger.
type Connection struct {
	host    string
	version uint64
	open    bool
}

// Version returns the version of the node's map when the connection opened, or last fetched a map.
func (c Connection) Version() uint64 { return c.version }

// connections counts the open connections by IP address and Connection.Version. The setting maxclients limits it.
type connections map[string]map[uint64]int

func (all connections) add(c Connection) {
	if all[c.host] == nil {
		all[c.host] = make(map[uint64]int)
	}
	all[c.host][c.version]++
}

func (all connections) remove(c Connection) {
	if !c.open {
		return
	}
	counts := all[c.host]
	counts[c.version]--
	if counts[c.version] == 0 {
		delete(counts, c.version)
	}
	if len(counts) == 0 {
		delete(all, c.host)
	}
}

// oldest returns the lowest version among the connections of an address, or present if there are none.
func (all connections) oldest(address string, present uint64) uint64 {
	oldest := present
	for version := range all[address] {
		oldest = min(oldest, version)
	}
	return oldest
}
