package sizing

// Clients and the store share the limit of open files. The store cannot write without files, so it gets a quarter of the limit,
// within these bounds.
const (
	leastStoreFiles = 104 // tables, logs, listeners, links to a few nodes
	mostStoreFiles  = 1100
	otherFiles      = 100 // of these, all but the tables

	// The store takes up to usualSpareFiles more, and on a large node one for each diskPerFile of its disk.
	usualSpareFiles = 127_000
	diskPerFile     = 64 * mb
)

// Files divides the limit of open files.
type Files struct {
	OpenTables      int
	ConnectionFiles int // for all client ports together
	MostClients     int // the highest maxclients. A Sentinel keeps a quarter of ConnectionFiles for its port

	mostTables  int // OpenTables with any file limit
	connections int // that the settings ask for
}

// filesOf gives the tables three quarters of the files that maxclients leaves unused, beside the files that are kept from clients.
func filesOf(m Machine, s Settings, tierFiles int) Files {
	kept := keptFiles(m.Files)
	left := m.Files - kept - tierFiles
	f := Files{ConnectionFiles: left, MostClients: left, connections: s.MaxClients}
	if s.Sentinel { // its port has a maxclients of its own
		f.MostClients, f.connections = left-left/4, 2*s.MaxClients
	}
	mostSpare := int(min(max(m.DiskBytes/diskPerFile, usualSpareFiles), usualSpareFiles*int64(scale(m.Cores))))
	f.OpenTables = max(1, kept-otherFiles) + min(max(left-f.connections, 0)/4*3, mostSpare)
	f.mostTables = mostStoreFiles - otherFiles + mostSpare
	return f
}

// keptFiles returns how many files of a limit are kept from clients.
func keptFiles(limit int) int {
	return min(mostStoreFiles, max(limit/4, min(leastStoreFiles, limit*3/4)))
}
