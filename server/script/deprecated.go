package script

// Version is the version of Redis whose Lua libraries scripts have.
//
// Deprecated: scripts see ReportedVersion.
const Version = "7.0.15"
