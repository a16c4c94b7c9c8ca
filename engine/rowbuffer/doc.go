// Package rowbuffer keeps the latest writes of rows until they are sorted. To add a row costs a copy and one place in a hash table, where a
// sorted structure costs a search through memory that no cache of the processor holds.
//
// Rows fills chunks of a Pool one after the other, and is emptied as a whole. Its records never move or change:
//
//	+----------+----------+---------+------------+-----+-----+
//	| prev u32 | len u32  | kind u8 | keyLen u32 | key | row |      little-endian, padded to 8 bytes
//	+----------+----------+---------+------------+-----+-----+
//	                      |<------------- len -------------->|      the entry, which stands for the write wherever it is stored
//
// An index (open addressing, 8 bytes a place) finds the last record of a key. Records of one slot form a chain by prev, the last one first;
// Take hands a chain over, to be sorted. The index goes on finding what was taken.
//
// A removal is a record of its own. The removal of a range is remembered by its ends: it hides all that was added before.
//
// Only the Pool has a lock. One goroutine at a time may change a Rows or look into its index; the records of a chain may be read meanwhile.
package rowbuffer
