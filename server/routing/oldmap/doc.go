// Package oldmap finds the primaries that a cluster client's slot map may lack. docs/design/old-maps.md has the rules and their reasons.
//
// Each node has a [Ledger] of the maps that clients have fetched. For one command, every primary answers a [Question] from its ledger,
// and [Judge] turns the answers into a [Verdict]. Nodes that have the same answers reach the same verdict.
//
//	question  local u8 | the client's IP address as text
//	answer    listed u8 | visited u64 | fetched u64 | primaries list | lacked list | promoted list | (node u64 | omitted u64)*
//	request   3, which is answered with all records
//	records   2 | (local u8 | primaries list | uvarint bytes | (uvarint len | address | fetched u64)*)*
//	list      uvarint n | n * node u64
//
// Times are ms since the Unix epoch, and 0 means never. A node with an omitted of 0 is a primary whose slots the client has sent.
// The package reads no clock and sends nothing.
package oldmap
