// Package turn knows whose turn it is among those who wait for a key, such as clients of BLPOP.
//
// Who waits stands in a queue at the key's primary, whichever node it is connected to. Queues are in the order in which their members began to
// wait. A write of the key wakes the first waiter only. That is a hint: the waiter runs its pop again, and wakes the next waiter when it leaves.
// So waiters are served in order, and no element is ever handed to a client that may be gone.
//
//	queue of a key     12:00 client of this node   12:01 node B, question 7   12:03 node A, question 2
//
// A waiter keeps its place until it has an element or gives up. A waiter of another node is woken by the answer to its question, and asks again
// before it looks.
//
// Readers leave the elements in the key. Plain readers (XREAD) take nothing from each other, so they share a queue in which all are woken. Each
// group of readers (XREADGROUP) has a queue, since one reader of each group gets a new element.
//
// Invariant: whoever waits joins the queue before it looks, so that it is woken by every write that it has not seen. A waiter that joins behind
// another may leave the look to that waiter.
//
// Package cluster adds the mutex, the timers and the messages, package sim all of these in virtual time.
package turn
