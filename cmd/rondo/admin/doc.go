// Package admin is the admin client: the commands rondo admin and rondo status.
//
// The commands ask the admin port of a running node, through package adminapi, and print its replies as tables or as JSON.
package admin
