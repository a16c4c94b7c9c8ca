// Command sim runs seeds of the cluster simulator and prints what happened in them. Its exit status is 1 when an invariant did
// not hold or the core panicked, 2 for wrong arguments.
//
//	sim -seeds 2000               seeds 1 to 2000
//	sim -seeds 1 -seed 77 -trace  one seed, with its trace
//	sim -seeds 2000 -plan shrink  only the seeds whose plan has that word, such as a feature
//	sim -for 1h                   fresh seeds for an hour, from a random first seed
//
// It uses all processors. Progress goes to standard error, and the result to standard output.
package main
