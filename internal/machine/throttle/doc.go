// Package throttle delays deletes on a full disk. The store decides when they wait, and the server lets the commands wait.
package throttle
