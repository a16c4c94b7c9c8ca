package proc

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

func TestFiguresOfAChild(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// /proc/PID/stat has the name in parentheses, without any escapes.
	for _, name := range []string{"redis-server", "a b", "x) S 9 9 (y", ")"} {
		program := filepath.Join(t.TempDir(), name)
		must(os.Symlink("/bin/sh", program))
		cmd := &exec.Cmd{Path: program, Args: []string{"sh", "-c", "echo; echo; read line; exit 0"}}
		in, inErr := cmd.StdinPipe()
		out, outErr := cmd.StdoutPipe()
		must(errors.Join(inErr, outErr, cmd.Start()))
		_, err := io.ReadFull(out, make([]byte, 2))
		must(err)

		pid := cmd.Process.Pid
		cpu, cpuErr := CPU(pid)
		calls, callsErr := IOCalls(pid)
		usage, usageErr := UsageOf(pid)
		must(errors.Join(cpuErr, callsErr, usageErr))
		if cpu.User+cpu.System > cpu.Total || calls == 0 || usage.RSS < 64<<10 || usage.PeakRSS < usage.RSS {
			t.Errorf("%q: %+v, %d calls, %+v", name, cpu, calls, usage)
		}

		must(in.Close())
		must(unix.Waitid(unix.P_PID, pid, new(unix.Siginfo), unix.WEXITED|unix.WNOWAIT, nil))
		_, rssErr := RSS(pid)
		_, usageErr = UsageOf(pid)
		must(cmd.Wait())
		_, cpuErr = CPU(pid)
		_, callsErr = IOCalls(pid)
		if rssErr == nil || usageErr == nil || cpuErr == nil || callsErr == nil {
			t.Errorf("%q has ended, but has figures: %v, %v, %v, %v", name, rssErr, usageErr, cpuErr, callsErr)
		}
	}
}
