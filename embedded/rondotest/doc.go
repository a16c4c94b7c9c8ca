// Package rondotest gives a test a Rondo cluster in its own process, on free ports and in temporary directories.
//
//	func TestFailover(t *testing.T) {
//		cluster := rondotest.Start(t, 3, nil)
//		client := redis.NewClient(&redis.Options{Addr: cluster.Addr(0)})
//		defer client.Close()
//
//		cluster.Kill(t, 2)
//		if err := client.Set(t.Context(), "greeting", "hello", 0).Err(); err != nil {
//			t.Fatal(err)
//		}
//		cluster.Restart(t, 2)
//	}
//
// Parallel tests can each have a cluster. The nodes' warnings go to the test's output.
package rondotest
