// Package tiers tests tiered storage with real processes: more data than the local limit, kills, outages, damage, backups and restores.
//
// The short form uses a directory as the tier. make tiers uses SeaweedFS, which the variable WEED or PATH names, behind a proxy that adds
// delay and faults. TIER=directory runs the full form against a directory. KILLS (50) is the number of kills.
// TestDataOfLastRelease builds the last release from the git history, unless UPGRADE_FROM names a binary.
package tiers
