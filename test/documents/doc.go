// Package documents compares the JSON commands of real nodes with those of Apache Kvrocks, and measures their cost.
//
// TestAgreesWithKvrocks sends random commands to both servers. After each command it compares the replies and the documents as values,
// in which an integer differs from a float. Kvrocks deviates from Redis in places. Each deviation has a rule with a reason in
// rules_test.go, and the test prints how often each rule applied.
//
// No Redis with these types takes part. So no real server confirms:
//
//   - the outcomes that the rules derive, such as those of legacy paths, NX and XX;
//   - the order of members, the layout of formatted JSON, the notation of floats, and the texts of errors;
//   - replies in RESP3, JSON.DEBUG, JSON.NUMPOWBY, and commands without a path, except JSON.GET;
//   - legacy paths with several matches, and paths that match a value twice;
//   - filters with !=, =~, null, two paths or a test for existence;
//   - repeated names in an object, integers that overflow, and invalid JSON in JSON.STRAPPEND;
//   - JSON.MSET with a path that the document lacks, and all BF commands.
//
// TestCostBySize fails if setting a member of a document of 1 MB takes more than three times the CPU time that it takes in 1 KB.
// TestCostOfWholeDocuments fails if saving or loading 1 KB to 1 MB of small members takes more than twice the CPU time of Kvrocks.
// TestCostBesideKvrocks only prints its figures. These four tests have no short form.
//
// TestLargeDocumentInCluster saves, edits and loads 14 MB on three nodes, which must stay within their memory limit.
//
//	KVROCKS           the path of the kvrocks program
//	COMMANDS          for the standalone node (100000)
//	CLUSTER_COMMANDS  for the cluster (20000)
//	SEED              of the commands (1 for the node, 2 for the cluster)
//	ROUNDS            pairs of turns in a measurement (5)
package documents
