// Package canary finds out whether a node can read, by reading. Working links do not show that: peers may refuse the node's messages,
// answers may be lost in one direction, or its partitions may be closed.
//
// While a health check asks, the node reads one random missing key each second. After a failure it reads eight keys at once. It is unable
// when most reads have failed in three rounds in a row, and able again after one good round.
//
// A check that fails under load would move the load to the next node. So the reads bypass admission, get more time than a client's
// command, and do not count when they are refused for overload. Partitions that lack replicas are left to package reach.
package canary
