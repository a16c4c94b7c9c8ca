package server

import "runtime/debug"

// Source names the source of this program, as the Go tool records it when it builds in a git checkout.
type Source struct {
	Commit   string // in hex; empty: not recorded
	Modified bool   // there were uncommitted changes
}

// BuiltFrom returns the source of this program.
func BuiltFrom() (s Source) {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return s
	}
	for _, set := range info.Settings {
		switch set.Key {
		case "vcs.revision":
			s.Commit = set.Value
		case "vcs.modified":
			s.Modified = set.Value == "true"
		}
	}
	return s
}
