package admin

import (
	"testing"

	"github.com/rondokv/rondo/admin/adminapi"
)

func TestUsageText(t *testing.T) {
	u := adminapi.KeyUsage{
		AgeSeconds: 42, TookSeconds: 3.25, KeysRead: 2000003,
		Databases: []adminapi.DatabaseUsage{
			{Keys: 9000000, Bytes: 3 << 30, Estimated: true, Prefixes: []adminapi.PrefixUsage{
				{Prefix: adminapi.Text("(all keys)"), Keys: 6000000, Bytes: 2 << 30}, {Keys: 3000000, Bytes: 1 << 30},
			}},
			{DB: 3, Keys: 3, Bytes: 300, Prefixes: []adminapi.PrefixUsage{{Keys: 3, Bytes: 300}}},
		},
		Largest: []adminapi.LargeKey{{Key: adminapi.Text("a\x1b[2J\n"), KeyBytes: 500, Type: "hash", Bytes: 5 << 20}},
	}
	const want = `DB      KEYS     BYTES  PREFIX
 0  ~9000000  ~3.0 GiB  (all keys)
 0  ~6000000  ~2.0 GiB  "(all keys)"
 0  ~3000000  ~1.0 GiB  (other keys)
 3         3     300 B  (all keys)

DB    BYTES  TYPE  LARGEST KEY
 0  5.0 MiB  hash  "a\x1b[2J\n"... (500 bytes)

Measured 42s ago, in 3.2s, from 2000003 keys.
Figures with ~ are estimates, and larger keys may exist. To read all keys, give --exact.
`
	if got := usageText(&u); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
