package command

import "github.com/rondokv/rondo/resp"

// Module is a module of Redis whose data type is built in. Libraries look for its name before they use the type.
type Module struct {
	Name     string
	Version  int64
	Category resp.Categories // of its commands
}

// Modules returns the modules under their names and versions in Redis 8.0.
func Modules() []Module {
	return []Module{{"ReJSON", 80000, resp.CatJSON}, {"bf", 80000, resp.CatBloom}}
}
