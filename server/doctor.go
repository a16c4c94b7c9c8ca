package server

import (
	"fmt"
	"strings"

	"github.com/rondokv/rondo/server/stats"
)

// memoryReport is MEMORY DOCTOR, with Redis's thresholds.
func (s *Server) memoryReport() string {
	const enough = 5 << 20
	m, clients := s.memory(), s.clientFigures()
	var found []string
	note := func(bad bool, format string, args ...any) {
		if bad {
			found = append(found, fmt.Sprintf(format, args...))
		}
	}
	note(ratio(m.peak, m.used) > 1.5, "The peak was %s, %s are in use now: what the process keeps for reuse may look like a leak.", stats.HumanBytes(m.peak), stats.HumanBytes(m.used))
	note(ratio(m.used+m.heapFree, m.used) > 1.4 && m.heapFree > 10<<20,
		"Of the allocator's memory %s are in use and %s free. MEMORY PURGE gives the free back to the system.", stats.HumanBytes(m.used), stats.HumanBytes(m.heapFree))
	if n := int64(s.sessions.count()); n > 0 {
		note(clients.memory/n > 200<<10, "Clients hold %s each on average: CLIENT LIST shows which in tot-mem.", stats.HumanBytes(clients.memory/n))
	}
	switch {
	case m.used < enough:
		return "The process uses too little memory to tell anything.\n"
	case len(found) == 0:
		return "No memory problem was found.\n"
	}
	return "- " + strings.Join(found, "\n- ") + "\n"
}
