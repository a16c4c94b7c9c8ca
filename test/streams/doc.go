// Package streams measures streams on real nodes: what commands cost on a long stream beside a short one, and how much disk space a capped
// stream takes. Replies are checked. Without -short, a command fails the test if it takes more than twice the CPU time on the long stream.
//
//	ENTRIES         of the long stream (10000000; 3000 with -short)
//	REQUESTS        of each command in a round (20000; 200 with -short)
//	ROUNDS          how often each stream has its turn (5; 1 with -short)
//	CAPPED_SECONDS  for how long entries are added to a capped stream (900; 1 with -short)
//	KVROCKS         the path of a kvrocks program to compare with (none)
package streams
