// Package workers runs unmodified job queues with their default settings: Sidekiq, Celery, RQ, BullMQ, Bull, bee-queue, Laravel's queue,
// Redisson's executor service, and Spring's stream listeners on Lettuce and on Jedis.
//
// Each application is a row of a table, with a producer and the library's real worker in testdata. The producer reads job numbers, and prints each number
// once its job is accepted. Each job appends its number to a file. Both programs find the server in REDIS_URL, and the file in DONE_FILE.
//
// TestApplications runs each application on redis-server, on a standalone node, in database 0 of default clusters of 3 and 5 nodes, and in a one-slot
// database. In a cluster the programs use the forwarding port of one node, and the producer keeps the worker busy through these phases:
//
//	calm      nothing happens; no error may be logged, and no job may run twice
//	kill      the primary of one of the queue's keys is killed with SIGKILL, and started again after more jobs are done
//	join      a node joins
//	own node  the programs' own node is killed and started again; only for libraries that reconnect and recover their jobs
//
// After each phase the worker must still run, every accepted job must be done, and the queue must be empty. Every library must
// also pass "kill" and "join" without an error or a second run. With -short only one case runs.
//
//	WORKER_JOBS   the least number of jobs in each phase (2000; 12 with -short)
//	WORKER_KILLS  kills in the phase "kill" (6; 1 with -short)
//
// TestBullMQBacklog adds and runs many BullMQ jobs on three nodes, without a hash tag and with one. One script then removes all completed jobs, and
// another script drains as many waiting jobs.
//
//	BACKLOG_JOBS  the number of jobs (50000; 200 with -short)
//
// TestBullMQRate measures one BullMQ queue on three nodes, without a hash tag and with one: with a worker that does 32 jobs at once, and with 32 workers.
//
//	BULLMQ_JOBS  jobs in each measurement (2000)
//	ROUNDS       pairs of measurements (5)
package workers
