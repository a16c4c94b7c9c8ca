package adminapi

import (
	"strings"
	"testing"
	"time"
)

func TestJudgeFiles(t *testing.T) {
	until := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	for reason, c := range map[string]struct {
		files   Files
		verdict Verdict
	}{
		"Node n2 (h:2) could not start again: why.":                {Files{StartFault: "why"}, Degraded},
		"has expired in tls.cert, on 2030-01-02T03:04:05Z":         {Files{Certificates: []Certificate{{"tls.cert", until, true}}}, Degraded},
		"n2 (h:2) uses a certificate that expires soon. The first": {Files{Certificates: []Certificate{{"peer-tls", until, false}}}, Healthy},
	} {
		cluster := ringOf(3) // the other members report nothing
		cluster.Members[1].Files = c.files
		for _, p := range []*Ring{cluster, {State: StateStandalone, Local: &cluster.Members[1]}} {
			if h := Judge(p); h.Verdict != c.verdict || !strings.Contains(strings.Join(h.Reasons, " "), reason) || !strings.HasSuffix(h.Next, runWait) {
				t.Errorf("%s: %+v", reason, h)
			}
		}
	}
}
