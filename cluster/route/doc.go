// Package route decides how an operation on keys runs. It is pure, so the simulator decides as a server does.
//
//	                  keys in one slot      keys in several slots
//	standalone node   Local                 Joint
//	cluster           Quorum or Register    TwoPhase or BySlot
//
// Choose selects the path once, on the client's node. The Route travels with the operation, and the node and its partitions dispatch
// on it. An operation that arrives without a Route that Fits gets one from Choose at the entrance. That is the case for an operation
// that a peer has forwarded, and for a program that calls a node directly.
//
// Path.After has every later change of path, and Reason lists the causes.
//
// The package does not choose the node that runs an operation. See server/routing/topology and cluster/dynamo for that.
package route
