// Package harness runs real servers for black-box tests: Rondo as it is built
// from this tree, and redis-server to compare with.
//
// A test package has a TestMain that hands over to Main, which builds the
// binary once:
//
//	func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }
//
//	func TestSomething(t *testing.T) {
//		node := harness.StartRondo(t, harness.Options{Durability: "always"})
//		c := harness.Dial(t, node.Clients)
//		reply := c.Do("SET", "k", "v") // "+OK\r\n": raw bytes
//		node.Kill()                    // SIGKILL, reaped
//		node.Start()                   // same directory, same ports
//	}
//
// StartRing starts a cluster on loopback. A Ring grows and shrinks, runs admin commands, sums metrics, and waits for states.
// Package stress has its clients.
//
// StartRingApart gives each node a network namespace and a small disk in memory. The test is the router between the namespaces, so it can
// cut and delay links, while its clients still reach all nodes. That needs Linux, root, and MainApart in place of Main. Namespaces and mounts
// end with the test's process.
//
// A server listens on loopback, on a port found free together with the ports
// derived from it; it is ready when a Start function returns, is stopped by
// its process id when the test ends, and dies with the test process. Its
// directory and its output are removed unless the test failed; then the test's
// log names them.
//
// RONDO_BIN names a binary to test in place of one built from the tree. SEED changes the seed of the random choices.
package harness
