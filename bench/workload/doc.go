// Package workload has the requests that typical applications send: caches, rate limiters, sessions, transfers and job queues.
//
// A workload repeats a unit of work, such as one job. A unit is one or more requests, and a request is a command or a whole MULTI.
// Each client has one connection through go-redis, and waits for each reply. It knows no slots, so it needs a Redis or a forwarding port.
package workload
