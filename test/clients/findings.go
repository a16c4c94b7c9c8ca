package clients

import "strings"

// Finding is a step of a client that does not work on its defaults. It is listed in docs/clients.md, with the option that
// helps if there is one.
type Finding struct {
	Client string
	Step   string
	Ring   bool   // only on a ring of several nodes
	Words  string // of the error that the client reports
	Name   string // what the table shows
}

// findings are all known ones.
func findings() []Finding {
	return []Finding{
		// The program itself wants two nodes at least, of whatever server.
		{Client: "redis-benchmark --cluster", Step: "connect", Words: "Invalid cluster: 1 node", Name: "wants 2 nodes"},
		// redis-cli -c follows a redirection by connecting elsewhere, of which what was said before knows nothing, and --pipe
		// and --scan do not follow at all.
		{Client: "redis-cli -c", Step: "pipeline", Ring: true, Words: "All data transferred", Name: "not redirected"},
		{Client: "redis-cli -c", Step: "scan", Ring: true, Words: "the scan found", Name: "one node's"},
		{Client: "redis-cli -c", Step: "multi", Ring: true, Words: "EXEC without MULTI", Name: "not redirected"},
		// ioredis pipelines only what one node serves.
		{Client: "ioredis Cluster", Step: "pipeline", Ring: true, Words: "same slots allocation group", Name: "one node's"},
	}
}

// matches says whether a step failed as the finding says.
func (f Finding) matches(r Result, step string, err error) bool {
	return r.Client == f.Client && r.Options == "" && step == f.Step && (r.Nodes > 1 || !f.Ring) && err != nil && strings.Contains(err.Error(), f.Words)
}

// seen says whether the finding is among the results, or its client did not run.
func (f Finding) seen(results []Result) bool {
	for _, r := range results {
		if r.Client == f.Client && (r.Skipped != "" || f.Ring && r.Nodes <= 1 || f.matches(r, f.Step, r.Errors[f.Step])) {
			return true
		}
	}
	return false
}

// expected names what a step's failure is known as, empty when it is not
// known.
func (r Result) expected(step string, err error) string {
	for _, f := range findings() {
		if f.matches(r, step, err) {
			return f.Name
		}
	}
	return ""
}
