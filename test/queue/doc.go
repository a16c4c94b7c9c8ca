// Package queue runs the workload stress.Queue at a high rate on three real nodes.
//
// In the middle, the primary of the list is killed with SIGKILL, and comes back. Afterwards every acknowledged job has been done at least
// once, and all lists are empty. The times of jobs and pops are only printed.
//
//	QUEUE          for so many seconds (300; 10 with -short)
//	QUEUE_RATE     jobs a second (2000; 200 with -short)
//	QUEUE_WORKERS  how many wait (20)
package queue
