package stdx

import "sync"

// LongMutex is a mutex whose holder may wait for a timer, or for another machine.
//
// In testing/synctest, virtual time stops while a goroutine waits for a sync.Mutex. So the holder's wait would never end.

// LongMutex serves its waiters in the order of their arrival. The zero value is unlocked.
type LongMutex struct {
	once sync.Once
	held chan struct{}
}

// Lock waits until the mutex is free, and takes it.
func (m *LongMutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock frees the mutex. REQUIRES: it is locked.
func (m *LongMutex) Unlock() { <-m.held }
