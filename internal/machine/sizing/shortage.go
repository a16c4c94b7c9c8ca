package sizing

// Data is the tables of a store.
type Data struct {
	Tables, TableBytes int64
	IndexBytes         int64 // of the filters and indexes that are loaded
}

// Shortage has a better value for each limit that is too low, and 0 for the other limits. The values let the data double.
type Shortage struct {
	FileLimit, CacheBlocks int64
}

// indexShare is a low estimate of the part of the tables that is filters and indexes. A node that has just started has loaded none.
const indexShare = 500

// Shortage finds the limits that slow the reads of some data.
func (s Sizes) Shortage(d Data) (better Shortage) {
	// Reads by key get half of the open tables, and keep an eighth of that half for new tables.
	if open := d.Tables * 16 / 7; open > int64(s.OpenTables) && s.OpenTables < s.mostTables {
		better.FileLimit = int64(mostStoreFiles+s.connections+s.Tier.Files) + 2*open*4/3
	}
	// A little above half of the cache, tables begin to load only an outline of their index.
	if cache := 2 * max(d.IndexBytes, d.TableBytes/indexShare); cache > s.CacheBlocks {
		better.CacheBlocks = share(2*cache+mb, mb, 64*tb)
	}
	return better
}
