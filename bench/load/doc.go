// Package load sends commands to a running server through go-redis, as an application would, and reports throughput and latency
// percentiles. Fill sets every key once, Run sends a mix of SET and GET, and Loop runs a workload of the caller's.
//
// # Closed and open loops
//
// Without a rate, each connection sends its next pipeline when the replies to
// the last one have arrived (a closed loop), and latency counts from the
// sending. A server that stalls then also stalls the client, which sends
// nothing in the meantime: the stall shows as one slow request for each
// connection instead of thousands ("coordinated omission").
//
// With a rate, every request has an intended start, start + n/rate, fixed
// before the run. Latency counts from the intended start whatever the reason
// that delayed the sending: a busy connection, a full queue, the client's own
// scheduling. When the server cannot keep up, latency grows with the length
// of the run, as it would for users.
//
// The commands of one pipeline share one latency: from its (intended) start
// to the end of the whole pipeline.
//
// # Keys and values
//
// Keys are prefix + 12 decimal digits ("key:000000000042", the form
// redis-benchmark uses, so that either can load data for the other). Zipfian
// ranks pass through a bijection of the key numbers first: hot keys are spread
// over the key space and its slots, and no two ranks share a key.
//
// Values are cut from a pool of random bytes; a given share of each value
// can be made compressible.
package load
