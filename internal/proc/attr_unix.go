//go:build unix && !linux

package proc

import "syscall"

func attributes(o Options) *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: o.OwnGroup} }
