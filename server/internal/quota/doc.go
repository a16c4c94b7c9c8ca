// Package quota limits the memory that a server holds for all its clients together: the setting maxmemory-clients.
//
// Each connection has an [Account] in the server's [Pool]. An account counts whole multiples of [Unit], so short commands and replies
// never touch the pool.
//
//	Reserve   before a client allocates   waits until the bytes fit, oldest command first
//	Set       after the fact              never waits, and may exceed the limit
//	Run       while the pool is tight     evicts the largest clients that keep memory without using it
//
// # Invariants
//
//   - Waiting clients may hold memory, so they could wait for each other. Therefore one account at a time has the overdraft: it never
//     waits, and its bytes do not count against the others. It keeps the overdraft until its commands are answered, or it stalls.
//   - A client that moves its bytes, or waits for the server, is not evicted. The exception is pushes above [Limits.Ceiling], because a
//     publisher cannot be delayed.
//   - While the pool is full, stalled clients keep at most half of it.
//
// See "The memory of clients" in docs/design/node.md.
//
// # Forecasts and progress
//
// An idle connection keeps no units and no reply buffer, because it borrows both for each batch.
//
// The forecast of a reply's size follows the recent replies to the same command. A connection whose own last reply to that command was
// small ignores a large forecast, until the pool holds twice its limit. Forecasts also cut a pipeline into chunks of about 1 MB of replies.
// A read that waits because of a forecast gets a turn to measure its reply: see [Account.ReserveForecast].
// Other commands cannot run twice. They pass a queue of stalled clients with the overdraft: see bypass.go.
//
// While the pool is more than half full, a goroutine samples the progress of the accounts' sockets. A socket that is ready for the node
// counts as progress, so a busy node does not blame its clients.
package quota
