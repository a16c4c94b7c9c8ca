package object

// Table is a sorted file of data rows that a store takes in as a whole, past its log and its compactions. One goroutine uses it.
//
// The store must have no rows between the first and the last row of the table, except rows of databases. From Finish until Ingest has returned,
// nobody may read or write other data rows in the table's slots.
type Table interface {
	// Add appends the row of a key or an element. Keys must ascend. The bytes are the caller's again when it returns.
	Add(key, row []byte) error
	// Finish completes the file, and makes all earlier writes of the store durable. It may wait for flushes, so no lock may be held.
	Finish() error
	// Ingest makes all rows visible and durable in one step.
	Ingest() error
	// Close frees the file. Long rows that were not ingested keep their disk space until their range is removed.
	Close()
}
