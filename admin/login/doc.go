// Package login finds out who has sent a request to the admin port. The console and the admin API share one Gate, so both know the users
// of the ACL, report failures in ACL LOG, and count them against one limit.
//
// The package does not decide what a user may do, and keeps no sessions.
package login
