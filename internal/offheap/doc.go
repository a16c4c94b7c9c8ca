// Package offheap gives out memory that the garbage collector does not see: it is neither scanned nor counted, so that a collection costs
// nothing for it, and needs no headroom.
package offheap
