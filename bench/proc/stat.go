package proc

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"time"
)

// clockTick is USER_HZ, the unit of the times in /proc/PID/stat: 100 a second
// on every Linux platform that Go runs on.
const clockTick = 10 * time.Millisecond

// CPUTimes is the CPU time of a process.
type CPUTimes struct {
	User, System time.Duration // to 10 ms
	Total        time.Duration // to the nanosecond where the kernel says so
}

// Sub returns c minus b.
func (c CPUTimes) Sub(b CPUTimes) CPUTimes {
	return CPUTimes{User: c.User - b.User, System: c.System - b.System, Total: c.Total - b.Total}
}

// parseStat reads utime and stime, fields 14 and 15, of /proc/PID/stat. The
// second field is the command's name in parentheses, which may itself hold
// spaces and parentheses, so fields count from the last ")".
func parseStat(stat []byte) (CPUTimes, error) {
	_, name, ok := bytes.Cut(stat, []byte("("))
	end := bytes.LastIndexByte(name, ')')
	if !ok || end < 0 {
		return CPUTimes{}, fmt.Errorf("bench: no command name in stat %.60q", stat)
	}
	const firstField, utime = 3, 14
	fields := bytes.Fields(name[end+1:])
	if len(fields) < utime+2-firstField {
		return CPUTimes{}, fmt.Errorf("bench: %d fields in stat, too few", len(fields)+firstField-1)
	}
	var ticks [2]uint64
	for i := range ticks {
		n, err := strconv.ParseUint(string(fields[utime-firstField+i]), 10, 63)
		if err != nil {
			return CPUTimes{}, fmt.Errorf("bench: CPU time in stat: %w", err)
		}
		ticks[i] = n
	}
	c := CPUTimes{User: time.Duration(ticks[0]) * clockTick, System: time.Duration(ticks[1]) * clockTick}
	c.Total = c.User + c.System
	return c, nil
}

// Usage is the memory of a process and its traffic with the disk, in bytes.
type Usage struct {
	RSS, PeakRSS  int64
	Read, Written int64 // since the start; reads that the page cache served do not count
}

// parseRSS reads VmRSS, in bytes, of /proc/PID/status.
func parseRSS(status []byte) (int64, error) {
	kb, err := parseField(status, "VmRSS")
	return kb << 10, err
}

// parseIO reads syscr and syscw of /proc/PID/io: how many calls of the kinds of read and write, on files and sockets, the
// process has made.
func parseIO(io []byte) (calls int64, err error) {
	reads, rerr := parseField(io, "syscr")
	writes, werr := parseField(io, "syscw")
	return reads + writes, cmp.Or(rerr, werr)
}

// parseUsage reads /proc/PID/status and /proc/PID/io, one after the other in text.
func parseUsage(text []byte) (Usage, error) {
	var v [4]int64
	for i, name := range [...]string{"VmRSS", "VmHWM", "read_bytes", "write_bytes"} {
		var err error
		if v[i], err = parseField(text, name); err != nil {
			return Usage{}, err
		}
	}
	return Usage{RSS: v[0] << 10, PeakRSS: v[1] << 10, Read: v[2], Written: v[3]}, nil
}

// parseField reads the number of a line such as "name: 12" or "name: 12 kB".
func parseField(text []byte, name string) (int64, error) {
	for line := range bytes.Lines(text) {
		rest, ok := bytes.CutPrefix(line, []byte(name+":"))
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(string(bytes.TrimSuffix(bytes.TrimSpace(rest), []byte(" kB"))), 10, 53)
		if err != nil {
			return 0, fmt.Errorf("bench: %s: %w", name, err)
		}
		return n, nil
	}
	return 0, fmt.Errorf("bench: no %s in /proc: the process may have ended", name)
}
