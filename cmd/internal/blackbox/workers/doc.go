// Package workers runs unmodified Celery and Sidekiq workers against a default ring of three nodes, and kills the nodes that they are not connected to.
//
// Each system has a producer and a worker with three queues, on the forwarding port of the first node. The producer prints the number of each job that
// was accepted, and each job appends its number to a file. The other two nodes are killed with SIGKILL in turn, and started again. No worker may end,
// and every accepted job must be done.
//
//	WORKER_JOBS   jobs of each system (20000; 600 with -short)
//	WORKER_KILLS  kills (20; 2 with -short)
package workers
