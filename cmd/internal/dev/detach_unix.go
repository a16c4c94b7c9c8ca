//go:build unix && !linux

package dev

import (
	"os/exec"
	"syscall"
)

// detach puts a node into a process group of its own, so that Ctrl-C at the terminal reaches only rondo dev, which stops the
// nodes in order.
func detach(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
