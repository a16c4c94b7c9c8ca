//go:build blackbox

package clients

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// TestFieldsExpireInCopies reads a hash with fields that expire, in every way and at every node of a ring, and waits to be told that the copy
// is void. The hash is packed in the key's row, or has a row for each field.
func TestFieldsExpireInCopies(t *testing.T) {
	ring := harness.StartRing(t, 3, harness.Options{})
	writer := harness.Dial(t, ring.Nodes[1].Forward)
	reads := []string{"HGET # a", "HMGET # lasts a", "HGETALL #", "HKEYS #", "HLEN #", "HEXISTS # a", "HSTRLEN # a", "HTTL # FIELDS 1 a", "HSCAN # 0"}
	for _, fields := range []int{1, 300} {
		for i, read := range reads {
			node := ring.Nodes[i%len(ring.Nodes)]
			key := fmt.Sprintf("{%d}h%d", i, fields)
			words := strings.Fields(strings.ReplaceAll(read, "#", key))
			t.Run(fmt.Sprintf("%s of %d at node %d", words[0], fields, i%len(ring.Nodes)+1), func(t *testing.T) {
				whole := strings.HasSuffix(read, "#") || strings.HasSuffix(read, " 0")
				// A node voids all copies when its view of the ring changes, as it may just after the start. Such a try shows nothing.
				for range 3 {
					writeExpiringFields(writer, key, fields)
					if toldOfExpiry(t, harness.Dial(t, node.Forward), words, whole) {
						return
					}
				}
				t.Fatal("the node voided all copies in every try")
			})
		}
	}
}

// writeExpiringFields writes a hash whose fields a and b expire one after the other, and which has so many other fields.
func writeExpiringFields(writer *harness.Conn, key string, fields int) {
	set := []string{"HSET", key, "a", "1", "b", "2"}
	for f := range fields {
		set = append(set, fmt.Sprintf("lasts%d", f), "1")
	}
	writer.Do(set...)
	writer.Do("HPEXPIRE", key, "150", "FIELDS", "1", "a")
	writer.Do("HPEXPIRE", key, "300", "FIELDS", "1", "b")
}

// toldOfExpiry runs a read with tracking, and waits for the invalidation of its key at the expiry of a; for a read of the whole hash also
// of b. It returns false if the node voided all copies first.
func toldOfExpiry(t *testing.T, c *harness.Conn, read []string, whole bool) bool {
	t.Helper()
	c.Do("HELLO", "3")
	c.Do("CLIENT", "TRACKING", "ON")
	const push = ">2\r\n$10\r\ninvalidate\r\n"
	const voidAll = push + "_\r\n"
	await := func() bool {
		t.Helper()
		told, err := c.Receive()
		if string(told) != voidAll && (err != nil || !strings.HasPrefix(string(told), push) || !strings.Contains(string(told), read[1])) {
			t.Fatalf("told %q, %v", told, err)
		}
		return string(told) != voidAll
	}
	before := c.Do(read...)
	after := before
	// What the node is told late of the writes may void the copy once more, before the field expires.
	for ; after == before && after != voidAll; after = c.Do(read...) {
		if !await() {
			return false
		}
	}
	return after != voidAll && (!whole || await())
}
