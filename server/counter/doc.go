// Package counter holds the counts that a server's commands add to. Package info reports them.
//
// The zero value of each type is ready, and any goroutine may use it. All cores share these counts, so hot paths add to
// them once for many commands.
package counter
