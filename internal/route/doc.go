// Package route chooses how an operation on keys runs. Commands, scripts, EXEC and WATCH all ask Choose. The package is pure, so the
// simulator makes the same choices as a server.
//
//	                  keys in one slot      keys in several slots
//	standalone node   Local                 Joint
//	cluster           Quorum or Register    TwoPhase or BySlot
//
// The choice rests on what the client's node knows at the start. Three events can change the path later:
//
//   - A script touches a key of a further slot. It has changed nothing yet, and its node asks Choose again.
//   - An operation on the Quorum path meets a key that a transaction has locked. The partition moves it to the register.
//   - A node joins a standalone node, or all other nodes leave. The node switches between Joint and TwoPhase.
//
// The package does not choose the node that runs an operation. See server/topology and cluster/dynamo for that.
package route
