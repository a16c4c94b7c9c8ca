// Package adminhttp serves the routes under /admin/ that rondo admin uses. Package adminapi defines their JSON.
//
// Anyone who can reach the admin port may GET. A POST must come from the same machine or carry the node's password. The routes are
// served while the node is still starting, so every handler must cope with a node that has no ring yet.
package adminhttp
