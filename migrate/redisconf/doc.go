// Package redisconf translates the configuration of a Redis or Valkey server into Rondo's settings.
//
//	redis.conf, its includes, its aclfile ── Read ──────┐
//	the arguments of redis-server ───── ReadCommandLine ┼─> []Directive ── Translate ─> Translation ── WriteYAML
//	CONFIG GET *, ACL LIST ──────────────── FromServer ─┘
//
// Invariants:
//   - Every directive gets exactly one Note.
//   - Package conf accepts the settings of a Translation.
//   - No user gets a right that it lacks in Redis. A user whose rules cannot be translated is turned off.
//   - No Note shows a password. Of the settings, only requirepass holds one.
//
// A directive that the table of package conf knows by Redis's name needs no code here. This package lists only the directives whose
// meaning changes (network.go, data.go, limits.go, users.go), and those without a setting (others.go).
package redisconf
