package proc

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

func attributes(o Options) *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: o.OwnGroup, Pdeathsig: cmp.Or(o.OnParentDeath, syscall.SIGKILL)}
}

// Pause suspends the process until Resume.
func (p *Process) Pause() error { return p.Signal(syscall.SIGSTOP) }

// Resume continues a paused process.
func (p *Process) Resume() error { return p.Signal(syscall.SIGCONT) }

// PinSelf moves every thread of this process to one core, where so many at once run
// goroutines, and returns what undoes it. Threads that start later inherit
// the core from the thread that starts them.
func PinSelf(core, threads int) (restore func(), err error) {
	var before, set unix.CPUSet
	if err := unix.SchedGetaffinity(0, &before); err != nil {
		return nil, fmt.Errorf("bench: read affinity: %w", err)
	}
	set.Set(core)
	if err := pinThreads(&set); err != nil {
		return nil, errors.Join(fmt.Errorf("bench: pin the client to core %d: %w", core, err), pinThreads(&before))
	}
	procs := runtime.GOMAXPROCS(threads)
	return func() {
		runtime.GOMAXPROCS(procs)
		_ = pinThreads(&before)
	}, nil
}

// pinThreads goes over the threads until a pass finds none that is new: one
// may start from a thread that the pass has not reached yet.
func pinThreads(set *unix.CPUSet) error {
	seen := map[string]bool{}
	for grew := true; grew; {
		grew = false
		tasks, err := os.ReadDir("/proc/self/task")
		if err != nil {
			return err
		}
		for _, t := range tasks {
			if seen[t.Name()] {
				continue
			}
			seen[t.Name()], grew = true, true
			tid, err := strconv.Atoi(t.Name())
			if err != nil {
				return err
			}
			if err := unix.SchedSetaffinity(tid, set); err != nil && !errors.Is(err, unix.ESRCH) {
				return err
			}
		}
	}
	return nil
}

// StartPinned starts cmd on one core, or on any when core is negative. The
// child inherits the core from the thread that forks it, so it has it before
// its first instruction, when a Go runtime counts its processors. The child
// gets its own process group. For log see Options.Log.
func StartPinned(cmd *exec.Cmd, core int, log string) (*Process, error) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	if core >= 0 {
		var before, set unix.CPUSet
		if err := unix.SchedGetaffinity(0, &before); err != nil {
			return nil, fmt.Errorf("bench: read affinity: %w", err)
		}
		set.Set(core)
		if err := unix.SchedSetaffinity(0, &set); err != nil {
			return nil, fmt.Errorf("bench: pin to core %d: %w", core, err)
		}
		defer func() { _ = unix.SchedSetaffinity(0, &before) }()
	}
	return Start(cmd, Options{Log: log, OwnGroup: true})
}

// CPU returns the CPU time that process pid has used, its ended threads
// included. The process's CPU clock has nanoseconds; /proc/PID/stat, which
// alone tells user from system time, has hundredths of a second.
func CPU(pid int) (CPUTimes, error) {
	stat, err := read(pid, procfs.Proc.Stat)
	if err != nil {
		return CPUTimes{}, fmt.Errorf("bench: CPU time of process %d: %w", pid, err)
	}
	c := CPUTimes{User: time.Duration(stat.UTime) * clockTick, System: time.Duration(stat.STime) * clockTick}
	c.Total = c.User + c.System
	const schedClock = 2 // CPUCLOCK_SCHED of the kernel's posix-timers
	var ts unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|schedClock), &ts) == nil {
		c.Total = time.Duration(ts.Nano())
	}
	return c, nil
}

// IOCalls returns how many calls of the kinds of read and write process pid has made.
func IOCalls(pid int) (int64, error) {
	io, err := read(pid, procfs.Proc.IO)
	if err != nil {
		return 0, fmt.Errorf("bench: calls of process %d: %w", pid, err)
	}
	return int64(io.SyscR + io.SyscW), nil
}

// RSS returns the resident memory of process pid in bytes.
func RSS(pid int) (int64, error) {
	status, err := read(pid, liveStatus)
	if err != nil {
		return 0, fmt.Errorf("bench: memory of process %d: %w", pid, err)
	}
	return int64(status.VmRSS), nil
}

// UsageOf returns the memory and the disk traffic of process pid.
func UsageOf(pid int) (Usage, error) {
	status, serr := read(pid, liveStatus)
	io, ierr := read(pid, procfs.Proc.IO)
	if err := cmp.Or(serr, ierr); err != nil {
		return Usage{}, fmt.Errorf("bench: usage of process %d: %w", pid, err)
	}
	return Usage{RSS: int64(status.VmRSS), PeakRSS: int64(status.VmHWM), Read: int64(io.ReadBytes), Written: int64(io.WriteBytes)}, nil
}

// read returns one file of /proc/PID.
func read[T any](pid int, file func(procfs.Proc) (T, error)) (none T, _ error) {
	p, err := procfs.NewProc(pid)
	if err != nil {
		return none, err
	}
	return file(p)
}

// liveStatus fails for a process that has ended and was not waited for. Its status has no memory, which procfs reads as 0.
func liveStatus(p procfs.Proc) (procfs.ProcStatus, error) {
	status, err := p.NewStatus()
	if err == nil && status.VmSize == 0 {
		return status, os.ErrProcessDone
	}
	return status, err
}

// OwnCPU is the CPU time of this process and its ended children.
func OwnCPU() time.Duration {
	var sum time.Duration
	for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
		var ru syscall.Rusage
		if syscall.Getrusage(who, &ru) == nil {
			sum += time.Duration(ru.Utime.Nano() + ru.Stime.Nano())
		}
	}
	return sum
}

// Machine describes the host in a few words.
func Machine() string {
	var u unix.Utsname
	_ = unix.Uname(&u)
	model := "unknown CPU"
	if info, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		for line := range strings.Lines(string(info)) {
			if name, v, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(name) == "model name" {
				model = strings.TrimSpace(v)
				break
			}
		}
	}
	return fmt.Sprintf("%s, %d cores, Linux %s", model, runtime.NumCPU(), unix.ByteSliceToString(u.Release[:]))
}
