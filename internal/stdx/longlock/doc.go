// Package longlock has a mutex whose holder may wait for a timer, or for another machine.
//
// In testing/synctest, virtual time stops while a goroutine waits for a sync.Mutex. So the holder's wait would never end.
package longlock
