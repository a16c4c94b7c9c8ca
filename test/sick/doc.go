// Package sick makes one of three real nodes sick, under the load of clients of the other two. It needs Linux and root.
//
// From 10 seconds after the fault, the clients must get no error, and 70 % of the rate that they get when the node is killed. The node must
// give up its slots, return by itself, and then have every acknowledged write. With -short, one fault runs and no rate is measured.
//
//	SICK  for so many seconds each rate is measured (10)
package sick
