// Package repair is anti-entropy (DeCandia et al., "Dynamo", SOSP 2007, section 4.7). The primary of a partition conducts two kinds of
// comparison, and each owner takes part:
//
//	round   compares the journals of recent changes, and then lets the owners purge dead rows    round.go, participant.go
//	audit   compares all stored rows range by range, whatever the journals say                   auditor.go, auditpass.go
//
// Invariant: a tombstone is purged only when no owner, hint, operation or message can still have a row that it covers.
//
// The package sends the questions and counts the answers. Package transfer copies and purges the rows. The design is in
// docs/design/repair.md.
package repair
