// Package serial checks the histories of transactions over several keys. TestTransactions in package chaos records the histories.
//
// A Bank checks transfers between accounts: the total never changes, and each transfer takes effect as often as its reply says.
//
// CheckLists checks that transactions on lists are strictly serializable. Its method is from Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from
// Experimental Observations" (2020). Transactions only append unique values, so the longest read of a list shows the order of its writes.
// That order gives the dependencies between transactions, which must not form a cycle:
//
//	ww     B appended the value that follows A's value
//	wr     B read a list that ends with A's value
//	rw     A read a list, and B appended the next value
//	time   A had its reply before B was sent
//
// A transaction has one of the fates of package linear:
//
//	Done      took effect once, between its call and its return
//	Unknown   takes effect at any time after its call, or never; it counts as committed once a read shows one of its values
//	Refused   must never show
//
// The check needs no search, so a history may have any number of unknown outcomes.
package serial
