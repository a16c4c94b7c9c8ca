// Package adminhttp serves the routes under /admin/ that rondo admin uses. Package adminapi defines their JSON.
//
// Anyone who can reach the admin port may GET, except keys and paths. A POST needs a privilege, which access.go defines. The routes are
// served while the node is still starting, so every handler must cope with a node that has no ring yet.
package adminhttp
