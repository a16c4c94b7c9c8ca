// Package adminapi defines the JSON requests and replies of a node's admin HTTP API, and a client for that API. Package adminhttp
// serves it.
//
// The JSON field names are public: scripts read them from the routes and from the --json output of rondo admin.
package adminapi
