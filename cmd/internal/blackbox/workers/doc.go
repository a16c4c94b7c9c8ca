// Package workers runs unmodified Celery, Sidekiq, BullMQ and RQ workers against a default ring of three nodes, and kills the nodes that they are not connected to.
//
// Each system has a producer and a worker with several queues, on the forwarding port of the first node. The producer prints the number of each job that
// was accepted, and each job appends its number to a file. The other two nodes are killed with SIGKILL in turn, and started again. No worker may end,
// and every accepted job must be done.
//
// BullMQ and RQ use a one-slot database, and also run on a standalone node. They connect to the database's last replica, and each kill hits its
// primary while the worker is busy. They must log no error, and no job may run twice.
//
//	WORKER_JOBS     jobs of Celery and of Sidekiq (20000; 600 with -short)
//	WORKER_KILLS    kills meanwhile (20; 2 with -short)
//	ONE_SLOT_JOBS   jobs of BullMQ and of RQ (2000; 20 with -short, for RQ on a standalone node only)
//	ONE_SLOT_KILLS  kills meanwhile (6)
package workers
