// Package detach gives up on calls that cannot be cancelled, such as a system call on a hanging mount.
//
// The call runs in a goroutine of its own, and may continue after its caller has returned. So it must share no buffer with the caller.
// Each such call keeps a thread, and a Gate limits their number.
package detach
