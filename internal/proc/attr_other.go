//go:build !unix

package proc

import "syscall"

func attributes(Options) *syscall.SysProcAttr { return nil }
