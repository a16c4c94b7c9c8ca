package adminapi

import (
	"slices"
	"time"
)

// Files is the state of the files that a node needs.
type Files struct {
	// StartFault says why the node could not start again with its present files, or could not return to its cluster. Empty: it could.
	StartFault string `json:"start_fault,omitempty"`
	// Certificates are the certificates in use that expire soon, or have expired.
	Certificates []Certificate `json:"certificates,omitempty"`
}

// Certificate is the certificate that expires first among those of one setting.
type Certificate struct {
	Setting string    `json:"setting"`
	Until   time.Time `json:"until"`
	Expired bool      `json:"expired,omitempty"` // by the node's clock
}

const renewCertificates = "Renew the certificates, as with rondo cert renew, and replace the files on the nodes. That needs no restart: " + runWait

// startFaults names the members that could not return after a restart, with a sentence for each cause.
func (j *judgement) startFaults(members []Member) {
	left := where(members, func(m *Member) bool { return m.StartFault != "" })
	for len(left) > 0 {
		first := left[0]
		alike := where(left, func(m *Member) bool { return m.StartFault == first.StartFault })
		j.find(Degraded, j.subject(alike, "could not start again: ", "could not start again, each for this reason: ")+first.StartFault+".",
			"Restart no node yet. The log of "+j.p.Label(first.ID)+" names the file and the fault. Correct the file, then wait for the ring: "+runWait)
		left = where(left, func(m *Member) bool { return m.StartFault != first.StartFault })
	}
}

// certificates names the members with certificates that have expired, or else with certificates that expire soon.
func (j *judgement) certificates(members []Member, expired bool) {
	var first Certificate
	some := where(members, func(m *Member) bool {
		return slices.ContainsFunc(m.Certificates, func(c Certificate) bool { return c.Expired == expired })
	})
	for _, m := range some {
		for _, c := range m.Certificates {
			if c.Expired == expired && (first.Setting == "" || c.Until.Before(first.Until)) {
				first = c
			}
		}
	}
	if len(some) == 0 {
		return
	}
	which := " " + first.Setting + ", on " + first.Until.UTC().Format(time.RFC3339) + "."
	if expired {
		j.find(Degraded, j.subject(some, "uses", "use")+" an expired certificate, so new connections fail. The first has expired in"+which, renewCertificates)
	} else {
		j.find(Healthy, j.subject(some, "uses", "use")+" a certificate that expires soon. The first expires in"+which, renewCertificates)
	}
}
