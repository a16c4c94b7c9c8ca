// Package console is the read-only web console on a node's admin port: the files of the page, and the routes that the page polls.
//
//	GET  /                      the page; its other files are below /console/
//	GET  /console/api/session   whether a login is needed, and who is logged in
//	POST /console/api/login     user and password -> token
//	POST /console/api/logout
//	GET  /console/api/overview  the ring, its nodes and its partitions
//	GET  /console/api/stats     counters of all nodes
//	GET  /console/api/timeline  the last hour of all nodes
//	GET  /console/api/activity  slow commands, hot keys and clients; ?clients=TEXT filters the clients
//	POST /console/api/key       where a key is, and the start of its value. A POST keeps the key out of the logs of proxies
//
// The routes serve this page only, and may change with it. Programs use package adminapi.
//
// Invariants:
//   - A key, a value, an argument or a client's address leaves only through a server.Login that was checked for that request.
//   - Every request to /console/api has the header Rondo-Console, which carries the token. A page of another origin cannot send it.
//     There is no cookie, since a browser would send a cookie to every port of the host.
//   - The page makes elements and text nodes, and never parses markup. The Content-Security-Policy enforces that.
//
// The files in page/ are served as they are: ES modules without a library or a build step. main.js is their entry.
package console
