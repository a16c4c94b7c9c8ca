// Package ring says which nodes hold which partition: placement, preference lists and fallbacks, plans that move as little as
// possible, and the documents that carry all of it from one epoch to the next. It is pure: every result is a function of the
// arguments alone.
//
// The 16384 slots are cut into partitions of 2^k contiguous slots. A Ring is the immutable table of one epoch:
//
//	           preference list (N = 3)
//	partition  primary  second  third
//	     0        n4       n1      n6     slots   0..15
//	     1        n2       n5      n3     slots  16..31
//	   ...
//	  1023        n6       n2      n1     slots 16368..16383
//
// One entry is a vnode. Invariants of every table made here:
//
//   - a node holds exactly its quota of vnodes: its share by weight, rounded by largest remainders, first between datacenters, then
//     racks, then nodes. Under a limit on peers it holds its share within a tenth. A plan that spares a dead or full member
//     keeps neither bound;
//   - the N nodes of a list are distinct;
//   - a list has as few nodes of one rack as the racks allow, so one while there are N racks; likewise for datacenters. A node
//     without a rack is a rack of its own;
//   - a node is primary of q/N partitions, rounded down or up, if it holds q.
//
// Where N is set by datacenter (Options.PerDC), each datacenter places its own N, and each invariant holds within it. Lists name
// the nodes of all datacenters, and first positions are distributed over all of them by quota.
//
// Spreading goes before weights: with three racks and N = 3 each rack holds every partition once, however many nodes share the
// work. Ring.Relaxed names what could not be met.
//
// # Why a claimed table and not random tokens
//
// A claimed table of equal partitions is strategy 3 of the Dynamo paper, section 6.2, and Riak's claim. It moves as little data as
// random tokens (consistent hashing, strategy 1 there), balances nodes exactly, and has fixed ranges to copy and hash. Its price is
// that the table has to be agreed on and sent around, at two bytes for each vnode. docs/design/membership.md#placement has the figures.
//
// # How
//
// Build makes the first table. It lays the nodes out on a line, sorted by datacenter, rack and id, each as long as its quota, and
// wraps the line around the partitions N times (McNaughton's wrap-around rule, 1959). No quota is longer than one turn, so no node
// meets itself; the same holds for racks and datacenters within their limits. So a table with exact quotas always exists and is
// found in one pass. Random valid swaps of short runs, from a fixed seed, then mix it. So each node shares partitions with many
// others, and when it dies its work falls on all of them.
//
// Rebuild starts from the old table. Vnodes of nodes that have left, and of nodes above their new quota, go to nodes below theirs:
// directly where possible, else along an augmenting path (a takes b's place here, b takes c's place there). It prefers vnodes that
// move anyway. The table is an integral flow partition -> datacenter -> rack -> node -> quota, so an augmenting path exists as long
// as one unit is missing (Ford and Fulkerson, 1956). A last bounded search takes back moves along cycles. No table with these
// quotas moves less than Proposal.Bound; with four racks or more and an uneven loss, no table may reach that bound.
//
// If Options.Peers is set and the cluster has at least 2N nodes, package copyset makes the lists instead, for Build
// and Rebuild. Its circles are a part of the document. Rebuild's paths then only correct a table that is too uneven.
//
// First positions are then balanced within the lists, by the same kind of paths. Lists are ordered so that neighbouring partitions
// have the same primary where that costs nothing: three nodes with N = 3 lead one run of slots each, and the partitions of a dead
// primary fall on all its peers. A plan reorders only lists whose nodes change anyway, and the few that balance first
// positions.
//
// # Documents
//
// A Document is all that the members of one epoch must agree on. Its hash names it, and a Ring is made from it. These functions
// make documents:
//
//	Found        the first: a pure function of the founders
//	Propose      the next one, which begins a plan: nodes that join, leave, or are removed or replaced, another N, other weights or labels
//	Next         the next stage of a plan, or what it waits for; then a document without the members that have left
//	Abort        gives a plan up, as long as it is copying
//	Recover      the first of a new lineage, when a majority of the voters is gone for good
//
//	            Propose             Next               Next
//	  Stable ------------> Copying --------> Reading --------> Stable
//	     ^                    | Abort
//	     +--------------------+
//
// Each step is a new epoch. A document is encoded as JSON. Lists has the current lists, Pending the new ones of the partitions that
// move, so a node needs only the newest document. Documents are immutable; a document shares slices with those that follow from it.
//
// With PlanOptions.Load, Copying has two epochs. In the first, which is Loading, new owners are only Loaders, and on no list of the Ring.
//
// In a Ring, PreferenceList is the list that reads use, and Moving the other one: the new list while Copying, the old one while
// Reading. A partition also moves where only the order of its list changes; then no node copies. Invariants of any sequence of
// documents:
//
//   - each partition has one full list that reads use, and it changes only from Copying to Reading;
//   - Since of a partition is the epoch in which its lists, its stage or the name of a datacenter last changed, and never goes back;
//   - Next gives nothing before every live member has adopted the epoch, and a majority of the old and of the new owners of each
//     partition that moves (in each datacenter, where N is set by datacenter). A plan that accepts loss does without the old
//     owners' majority;
//   - the voters, which decide on the next document, are members, an odd number of them and at most MaxVoters, spread over
//     datacenters and racks. They change in stable documents only, and as little as that allows.
//
// The comment at copiers argues which nodes must copy, and a test tries it for all small lists.
//
// This package does not know which nodes are alive, how members agree on a document, or how data moves.
package ring
