//go:build !linux

package proc

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"time"
)

// errNeedsLinux answers what reads /proc, pins cores or polls.
var errNeedsLinux = fmt.Errorf("bench: comparing servers needs Linux: %w", errors.ErrUnsupported)

// PinSelf needs Linux.
func PinSelf(int, int) (func(), error) { return nil, errNeedsLinux }

// StartPinned needs Linux.
func StartPinned(*exec.Cmd, int, string) (*Process, error) { return nil, errNeedsLinux }

// CPU needs Linux.
func CPU(int) (CPUTimes, error) { return CPUTimes{}, errNeedsLinux }

// IOCalls needs Linux.
func IOCalls(int) (int64, error) { return 0, errNeedsLinux }

// RSS needs Linux.
func RSS(int) (int64, error) { return 0, errNeedsLinux }

// UsageOf needs Linux.
func UsageOf(int) (Usage, error) { return Usage{}, errNeedsLinux }

// OwnCPU needs Linux.
func OwnCPU() time.Duration { return 0 }

// Machine needs Linux.
func Machine() string { return runtime.GOOS + "/" + runtime.GOARCH }

// Pause needs Linux.
func (p *Process) Pause() error { return errNeedsLinux }

// Resume needs Linux.
func (p *Process) Resume() error { return errNeedsLinux }
