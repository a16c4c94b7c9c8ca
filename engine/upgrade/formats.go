package upgrade

// Latest is the format of this release. Every store gets it when it is made or opened, and a build refuses a store with a higher format.
const Latest = 17

// format is one version of a store's directory. Its steps convert the data of earlier formats. A nil step has no work.
type format struct {
	number int
	change string

	slot      step[Slot]
	logs      step[*Logs]
	catalog   step[Catalog]
	tables    step[Tables]
	partition step[Partition]
}

type step[Part any] func(Part) error

// formats returns the table of all formats. Most formats only add new forms, and have a number so that older builds refuse the store.
func formats() []format {
	return []format{
		{number: 1, change: "the first format, without a write buffer"},
		{number: 2, change: "key rows go through the write buffer", slot: addFirstLog},
		{number: 3, change: "release 0.2: all data rows go through the write buffer", logs: findElementLogs},
		{number: 4, change: "key rows have the size of their elements; a catalog", catalog: importLibraries, partition: measureCollections},
		{number: 5, change: "a string may be stored as pages"},
		{number: 6, change: "partitions have registers"},
		{number: 7, change: "registers have entries of transactions over several slots"},
		{number: 8, change: "release 0.3: the catalog has users and passwords"},
		{number: 9, change: "feature level 2; the log has entries of registers"},
		{number: 10, change: "feature level 3; side rows, which the usual recount builds, hold counts and the expiry index"},
		{number: 11, change: "release 0.4: feature level 4, with new data types"},
		{number: 12, change: "release 0.5: feature level 5; detached strings; JSON rows hold whole subtrees"},
		{number: 13, change: "release 0.6: feature level 6; heads; the node's state has its own tables", tables: splitAtBorders},
		{number: 14, change: "release 0.7: feature level 7; stamps of narrow eras; the outbox"},
		{number: 15, change: "release 0.8: feature level 8"},
		{number: 16, change: "release 0.9 with a finished upgrade: feature level 9; deferred rows"},
		{number: Latest, change: "release 0.10: feature level 10; the state of the counts has a filter of counters"},
	}
}

// Upgrade converts the slot in memory.
func (s Slot) Upgrade() error { return run(s, func(f format) step[Slot] { return f.slot }) }

// Upgrade sets l.ElementsSince.
func (l *Logs) Upgrade() error { return run(l, func(f format) step[*Logs] { return f.logs }) }

// Upgrade adds the records that earlier formats kept outside the catalog.
func (c Catalog) Upgrade() error { return run(c, func(f format) step[Catalog] { return f.catalog }) }

// Upgrade rewrites the tables that have an earlier layout.
func (t Tables) Upgrade() error { return run(t, func(f format) step[Tables] { return f.tables }) }

// Upgrade completes the key rows of earlier formats. Clients may write meanwhile.
func (p Partition) Upgrade() error {
	return run(p, func(f format) step[Partition] { return f.partition })
}

// run runs the steps of one part, the oldest step first. It stops at the first error.
func run[Part any](part Part, stepOf func(format) step[Part]) error {
	for _, f := range formats() {
		if step := stepOf(f); step != nil {
			if err := step(part); err != nil {
				return err
			}
		}
	}
	return nil
}
