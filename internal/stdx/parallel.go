package stdx

import "sync"

// Parallel calls work with each number below n, and waits for the calls. The first call runs on the caller's goroutine.
func Parallel(n int, work func(i int)) {
	var others sync.WaitGroup
	for i := 1; i < n; i++ {
		others.Go(func() { work(i) })
	}
	if n > 0 {
		work(0)
	}
	others.Wait()
}
