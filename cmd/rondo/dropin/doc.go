// Package dropin prepares a node that takes the place of redis-server, in the image or outside it.
//
//	arguments, redis.conf ── NewPlan ─> settings ── Prepare ─> a data directory ─> the node starts
//
// Prepare imports Redis's files through a private node that stores into a sibling of the data directory. It then renames the sibling:
//
//	dump.rdb ─> rondo-data.importing ── rename, sync ─> rondo-data
//
// Invariants:
//   - The rename is the record of a complete import. So no way of starting a node on the data directory serves a part of an import.
//   - Redis's files are only read. Their owner and mode do not change either.
//   - A path counts as absent only if the system says that it does not exist. Every other error ends the start.
//   - Protected mode stays on for the console and for all ports that Redis did not have.
package dropin
