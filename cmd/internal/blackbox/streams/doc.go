// Package streams measures streams on a real node: what commands cost on a long stream beside a short one, and how much disk space a capped
// stream takes. Replies are checked. CPU times are printed and not judged.
//
//	ENTRIES   of the long stream, and added to the capped stream (10000000; 3000 with -short)
//	REQUESTS  of each command in a round (20000; 200 with -short)
//	ROUNDS    how often each stream has its turn (5; 1 with -short)
//	KVROCKS   the path of a kvrocks program to compare with (none)
package streams
