package fetch

import (
	"context"
	"sync"
)

// Spread runs work on four goroutines for every job that produce hands out, so that the waits for servers overlap. It calls collect with
// each result on the caller's goroutine. Nothing is queued: while collect runs, the workers finish one job each and wait. The first error
// ends all of it.
func Spread[Job, Result any](
	ctx context.Context,
	produce func(ctx context.Context, hand func(Job) error) error,
	work func(context.Context, Job) (Result, error),
	collect func(Result) error,
) error {
	const workers = 4
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	jobs, results := make(chan Job), make(chan Result)
	var crew, closer sync.WaitGroup
	crew.Go(func() {
		defer close(jobs)
		err := produce(ctx, func(job Job) error {
			jobs <- job
			return ctx.Err()
		})
		if err != nil {
			cancel(err)
		}
	})
	for range workers {
		crew.Go(func() {
			for job := range jobs {
				if ctx.Err() != nil {
					continue
				}
				if result, err := work(ctx, job); err != nil {
					cancel(err)
				} else {
					results <- result
				}
			}
		})
	}
	closer.Go(func() {
		crew.Wait()
		close(results)
	})
	for result := range results {
		if ctx.Err() != nil {
			continue
		}
		if err := collect(result); err != nil {
			cancel(err)
		}
	}
	closer.Wait()
	return context.Cause(ctx)
}
