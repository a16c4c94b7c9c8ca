// Package quota limits the memory that a server holds for all its clients together: the setting maxmemory-clients.
//
// Each connection has an [Account] in the server's [Pool]. An account counts whole multiples of [Unit], so short commands and replies
// never touch the pool.
//
//	Reserve   before a client allocates   waits until the bytes fit, oldest command first
//	Set       after the fact              never waits, and may exceed the limit
//	Keep      before a client keeps state never waits, and evicts the largest keepers above the limit
//	Run       while the pool is tight     evicts the largest clients that keep memory without using it
//
// # Invariants
//
//   - Waiting clients may hold memory, so they could wait for each other. Therefore one account at a time has the overdraft: it never
//     waits, and its bytes do not count against the others. It keeps the overdraft until its commands are answered, or it stalls.
//   - A client that moves its bytes, or waits for the server, is not evicted. The exceptions are pushes above [Limits.Ceiling], because a
//     publisher cannot be delayed, and state above [Limits.Total], because no wait frees it.
//   - While the pool is full, stalled clients keep at most half of it.
//
// See "The memory of clients" in docs/design/node.md.
package quota
