package longlock

import "sync"

// Mutex serves its waiters in the order of their arrival. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock waits until the mutex is free, and takes it.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock frees the mutex. REQUIRES: it is locked.
func (m *Mutex) Unlock() { <-m.held }
