// Package draft shows the stored rows of a key under the pending writes of a transaction or a script.
//
// A command says which elements it reads (object.ElementRef) and is evaluated on a view that has just these. Alone, it gets that view from
// the store. After other commands of the same operation it gets an equal view from a Key, so no command knows where it runs:
//
//	store --Add--> Key --Show--> view --Eval--> changes --Apply--> Key --Commit--> store
//
// A Key keeps the elements that were loaded or written in three orders: by name (for a list, by position), by score, and for the searches
// of a list by value. It also keeps the ranges in which it has every stored element. A cursor walks one order within such a range. Where the
// range ends too early, Show says what to load. A rank is the rank among the stored elements, corrected by the pending writes before it.
//
// The package is pure. See docs/design/collections.md.
package draft
