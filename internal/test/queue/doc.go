// Package queue runs a queue of jobs on a ring of three real nodes while one of them is killed, and looks whether every job is done.
//
// Producers push jobs to one list through all nodes. Workers on all nodes wait with BLMOVE, which moves a job into a list of the worker's own; they
// do it, and remove it from there. A worker whose command ended with an error does first what its own list has, for an error says nothing of whether
// the job was moved. So a job can be done twice, and none is lost. A producer sends a job again after an error.
//
//	           RPUSH {jobs}           BLMOVE            RPOP
//	producer ──────────────> {jobs} ──────────> {jobs}:worker7 ──────> done
//
// In the middle the primary of the list is killed with SIGKILL, and comes back. Afterwards every job that was acknowledged has been done at least
// once, and all lists are empty. How long jobs and pops took is told and not judged.
//
//	QUEUE          for so many seconds (300; 10 with -short)
//	QUEUE_RATE     jobs a second (2000; 200 with -short)
//	QUEUE_WORKERS  how many wait (20)
package queue
