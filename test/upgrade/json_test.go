//go:build blackbox

package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

// document is a JSON key with its expected contents. It is large enough for buckets and chunks.
type document struct {
	key            string
	members, items []string
	edits          int
}

func newDocument(key string) *document {
	d := &document{key: key}
	for i := range 100 {
		value := fmt.Sprintf(`{"n":0,"a member with a long name":"%030d"}`, i)
		d.members, d.items = append(d.members, fmt.Sprintf(`"m%d":%s`, i, value)), append(d.items, value)
	}
	return d
}

func (d *document) text() string {
	return `{"o":{` + strings.Join(d.members, ",") + `},"a":[` + strings.Join(d.items, ",") + `]}`
}

// edit changes the expected contents, and returns the commands that do the same.
func (d *document) edit() []command {
	n := d.edits
	d.edits++
	d.members, d.items = append(d.members[1:], fmt.Sprintf(`"new%d":{"x":1}`, n)), append(d.items[1:], fmt.Sprint(n))
	d.members[0] = strings.Replace(d.members[0], `"n":0`, `"n":1`, 1)
	return []command{
		{"JSON.DEL", d.key, fmt.Sprint("$.o.m", n)}, {"JSON.NUMINCRBY", d.key, fmt.Sprint("$.o.m", n+1, ".n"), 1},
		{"JSON.SET", d.key, fmt.Sprint("$.o.new", n), `{"x":1}`}, {"JSON.ARRPOP", d.key, "$.a", 0}, {"JSON.ARRAPPEND", d.key, "$.a", n},
	}
}

func (d *document) check(t *testing.T, c *redis.Client) {
	t.Helper()
	for path, want := range map[string]string{".": d.text(), fmt.Sprint(".o.new", d.edits-1, ".x"): "1"} {
		if got, err := c.Do(t.Context(), "JSON.GET", d.key, path).Text(); err != nil || got != want {
			t.Fatalf("%s of %s after %d edits, through %v: %.200q, %v", path, d.key, d.edits, c, got, err)
		}
	}
}

// editDocuments makes every node save a new document, and edit all documents. It returns all documents.
func editDocuments(t *testing.T, ring *harness.Ring, documents []*document) []*document {
	var clients []*redis.Client
	for _, n := range ring.Nodes {
		c, d := connect(t, n, 0), newDocument(fmt.Sprint("doc", len(documents)))
		harness.Must(t, c.Do(t.Context(), "JSON.SET", d.key, "$", d.text()).Err())
		clients, documents = append(clients, c), append(documents, d)
	}
	for _, d := range documents {
		for i, send := range []sender{plainly, inMulti, inScript} {
			_, err := send(t.Context(), clients[i], d.edit())
			harness.Must(t, err)
			d.check(t, clients[(i+1)%len(clients)])
		}
	}
	return documents
}
