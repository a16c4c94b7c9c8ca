// Package compare finds the keys and function libraries in which two servers differ. It writes nothing.
//
// For each database it scans the source and compares every key with the target's, and then scans the target for keys that the source
// lacks. Small keys are read with DUMP in pipelines. A key of more than 256 KB is read by pages, so that neither server blocks. So is a key
// whose payload cannot be had or decoded. Memory does not grow with the number or the size of the keys.
//
// # Cross-checks
//
// A copy uses SCAN and package rdb too, so a fault of either would hide itself. The comparison therefore also draws keys with RANDOMKEY,
// and reads the first keys of each encoding with ordinary commands as well. It fails if the source is a replica without its master.
//
// # What is ignored
//
// Encodings, and the state that a Redis replica does not share with its master either:
//
//   - the idle time and access frequency of a key;
//   - the cached count of a HyperLogLog, and whether it is sparse or dense: its registers are compared;
//   - the times at which a stream's consumer was last seen and active;
//   - a consumer without pending entries that only the source has, since a read that returns nothing is not replicated;
//   - the count and time of a pending entry's deliveries if the source has counted more, since XREADGROUP of pending entries is not
//     replicated;
//   - entries-read and lag of a group, which Redis 7.0 does not replicate;
//   - two seconds between expiry times if a server is older than Redis 7.0, which replicates a TTL as a duration.
//
// Keys and hash fields that have expired, or will within a second, count as absent. The producer ids of XADD IDMP are not compared.
//
// # A source that is being written
//
// With Options.CatchUp, a key that differs is only a suspect, since the target may lag. Suspects are compared again in rounds, each after
// CatchUp. A key differs if three comparisons in a row find the same difference and the same value at the source. A key that is neither
// equal nor steady after six rounds is reported as changing.
package compare
