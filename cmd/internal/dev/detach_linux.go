package dev

import (
	"os/exec"
	"syscall"
)

// detach puts a node into a process group of its own, so that Ctrl-C at the terminal reaches only rondo dev, which stops the
// nodes in order. If rondo dev dies, the kernel tells the nodes to stop. REQUIRES: the thread that starts them lives as long as
// rondo dev.
func detach(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}
