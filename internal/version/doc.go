// Package version has the number of Rondo's release. Binaries, packages and images all take it from here, and never from a git tag.
package version
