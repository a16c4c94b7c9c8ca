package scale

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

const (
	module = "github.com/rondokv/rondo/"
	// connection is in the stack of every goroutine that serves a client.
	connection = module + "server.(*session)."
)

// wait is what all goroutines together waited in, or because of, one function.
type wait struct {
	function string
	total    time.Duration
	count    int64
}

// worstWaits sums up a mutex or block profile in its text form (?debug=1) by the innermost function of Rondo, the longest first.
func worstWaits(profile string) ([]wait, error) {
	var perSecond float64
	_, rest, _ := strings.Cut(profile, "cycles/second=")
	if _, err := fmt.Sscan(rest, &perSecond); err != nil {
		return nil, fmt.Errorf("no profile of waits: %.40q: %w", profile, err)
	}
	block := strings.HasPrefix(profile, "--- contention")
	sums := map[string]wait{}
	for record := range strings.SplitSeq(rest, "\n\n") {
		var cycles, count int64
		var stack []string
		for line := range strings.Lines(record) {
			switch f := strings.Fields(line); {
			case len(f) > 2 && f[0] == "#":
				function, _, _ := strings.Cut(f[2], "+0x")
				stack = append(stack, function)
			case len(f) > 2 && f[2] == "@":
				if _, err := fmt.Sscan(line, &cycles, &count); err != nil {
					return nil, fmt.Errorf("record %q: %w", line, err)
				}
			}
		}
		if len(stack) == 0 || block && idle(stack) {
			continue
		}
		name := innermost(stack)
		spent := time.Duration(float64(cycles) / perSecond * float64(time.Second))
		sums[name] = wait{function: name, total: sums[name].total + spent, count: sums[name].count + count}
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b wait) int {
		return cmp.Or(cmp.Compare(b.total, a.total), cmp.Compare(a.function, b.function))
	}), nil
}

// idle reports whether a stack is of a goroutine that serves no client and waits for something other than a lock.
func idle(stack []string) bool {
	return !slices.ContainsFunc(stack, func(f string) bool { return strings.HasPrefix(f, connection) || strings.Contains(f, "Mutex).") })
}

// innermost names a stack. One without a function of Rondo goes by the first that is not Go's own.
func innermost(stack []string) string {
	for _, prefix := range []string{module, "main.", "github.com/"} {
		for _, f := range stack {
			if strings.HasPrefix(f, prefix) {
				return strings.TrimPrefix(f, module)
			}
		}
	}
	return "Go's runtime and library"
}
