// Package recovery decides what a node does when its client's operation has failed while it waited for other nodes. It is pure: a Machine
// yields steps as data, and a driver carries them out. The node and the simulator are the two drivers.
//
//	m := recovery.New(call, view)
//	for step := range m.Steps {
//		// Do what step.Kind says, and set step.Err and step.Answer.
//	}
//	return m.Err()
//
// The error of the latest try selects the next state:
//
//	the try             the steps                                          the result
//	stored nothing      Sleep, Rerun                                       that of the new try
//	was a transaction   Resend, until a receipt answers                    committed once
//	was a blind write   the same, at a majority                            stored once
//	was a weak pop      Ask, Write a renewal; both again after the limit   delivered, or it has stored nothing
//	was another write   none                                               TIMEOUT
//
// Invariant: Rerun comes only when no earlier try can take effect any more. So a transaction runs exactly once or not at all.
//
// Each loop ends at a deadline, and the call keeps its error then. docs/design/replication.md#recovery has the protocol and its exceptions.
package recovery
