// Package recent limits the wait for figures that are gathered under contended locks. INFO and the admin port must answer while a
// partition is in a long step or the disk hangs, so they then show the previous figures.
package recent
