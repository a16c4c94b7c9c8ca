package userlist

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/server/acl"
)

// cluster stands for nodes that share one catalog.
type cluster struct {
	records  *catalog.Catalog
	memories map[uint64]Memory
	missed   map[uint64]int // for a node that is down: the revision that it has stored
}

func newCluster() *cluster {
	return &cluster{records: catalog.New(catalog.Options{}), memories: map[uint64]Memory{}, missed: map[uint64]int{}}
}

// fileOf reads words such as default=a, which is requirepass, and app=b,off, which is a user with a password and rules.
// The word partial stands for File.Partial.
func fileOf(words []string) (f File) {
	var listed []acl.User
	requirePass := ""
	for _, word := range words {
		switch name, rules, _ := strings.Cut(word, "="); name {
		case "partial":
			f.Partial = true
		case acl.DefaultUser:
			requirePass = rules
		default:
			listed = append(listed, userWith(name, ">"+strings.ReplaceAll(rules, ",", " ")))
		}
	}
	f.Configured = acl.Configure(listed, requirePass)
	return f
}

func (c *cluster) list() List { return In(c.records.Snapshot()) }

// start is a start that reaches a majority.
func (c *cluster) start(node uint64, f File) error {
	revision, wasDown := c.missed[node]
	if !wasDown {
		revision = c.list().Revision
	}
	delete(c.missed, node)
	e := Edits{Node: node, File: f, Memory: c.memories[node].Notice(f, revision)}
	members := slices.Collect(maps.Keys(c.memories))
	err := c.records.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		e.Apply(In(seen), seen, members).Put(edits, seen)
		return edits, nil
	})
	if again := e.Apply(c.list(), c.records.Snapshot(), members); again.encode() != c.list().encode() {
		return errors.New("a repeated attempt changes the list")
	}
	stored, badMemory := json.Marshal(e.Memory.Settle(f, c.list()))
	var m Memory
	err = errors.Join(err, badMemory, json.Unmarshal(stored, &m))
	c.memories[node] = m
	return err
}

// logins describes the list in the words of fileOf, with the passwords a to d.
func (c *cluster) logins() string {
	var words []string
	users := c.list().Users
	for _, name := range slices.Sorted(maps.Keys(users)) {
		for _, password := range []string{"a", "b", "c", "d"} {
			if u := users[name]; !u.NoPass && accepts(u, password) {
				words = append(words, name+"="+password)
			}
		}
	}
	return strings.Join(words, " ")
}

// step runs a step such as "start 12 default=a", which restarts the nodes 1 and 2 with that file.
func (c *cluster) step(words []string) (err error) {
	if words[0] == "want" {
		if got := c.logins(); got != strings.Join(words[1:], " ") {
			return fmt.Errorf("the logins are %q", got)
		}
		return nil
	}
	f := fileOf(words[2:])
	for _, digit := range words[1] {
		switch node := uint64(digit - '0'); words[0] {
		case "found":
			c.memories[node] = NewMemory(f)
			if name, value := Offer(f); name != "" {
				err = errors.Join(err, c.records.Offer(catalog.Logins, name, value))
			}
		case "join":
			c.memories[node] = NewMemory(f)
			err = errors.Join(err, c.start(node, f))
		case "start":
			err = errors.Join(err, c.start(node, f))
		case "edit": // the node sees its file change, and goes on running
			c.memories[node] = c.memories[node].Notice(f, c.list().Revision)
		case "down":
			c.missed[node] = c.list().Revision
		case "leave":
			delete(c.memories, node)
		default:
			return errors.New("unknown step")
		}
	}
	return err
}

func TestStories(t *testing.T) {
	const (
		three   = "found 123 default=a; start 123 default=a; "
		withApp = "found 123 app=a; start 123 app=a; "
	)
	for name, story := range map[string]string{
		"different founders":         "found 1; found 2 default=a; found 3 app=c default=b; want app=c default=a default=b; start 1; want app=c default=a default=b",
		"late old file":              "found 12 default=b; start 1 default=b; found 3 default=a app=a; want default=b; start 3 default=a app=a; want default=b",
		"late password":              "found 12 app=a; start 1 app=a; found 3 default=b; want app=a default=b; start 3 default=b; want app=a default=b",
		"late password after an end": three + "start 123; found 4 default=a; want",
		"joiner":                     three + "join 4 default=b app=b; join 5; start 4 default=b app=b; start 5; want default=a",
		"rules of a joiner's user":   three + "join 4 app=b; start 4 app=b,+get; want default=a",
		"edit of a joiner":           three + "join 4; start 4 app=b; want app=b default=a",
		"rolling restart":            three + "start 1 default=b; start 2 default=a; want default=b; start 23 default=b; want default=b",
		"lagging edit":               three + "start 1 default=b; start 1 default=c; start 2 default=a; start 2 default=b; want default=c",
		"two lagging edits":          three + "start 1 default=b; start 1 default=c; start 1 default=d; start 2 default=b; start 2 default=c; want default=d",
		"lagging edit of a joiner":   three + "start 1 default=b; start 1 default=c; join 4 default=a; start 4 default=b; want default=c",
		"edit while down":            three + "down 3; start 1 default=c; start 3 default=b; want default=c; start 3 default=d; want default=d",
		"edit without a restart":     three + "edit 3 default=b; start 1 default=c; start 3 default=b; want default=c",
		"rollback":                   three + "start 123 default=b; start 2 default=a; want default=a; start 13 default=a; start 3 default=b; want default=b",
		"rollback among joiners":     three + "start 123 default=b; start 123 default=c; join 4 default=c; start 4 default=b; want default=b",
		"removed user":               withApp + "start 1; want; start 2 app=a; want; start 2 app=a,+get; want; start 1 app=a; want app=a",
		"lagging new user":           three + "start 1 default=a app=a; start 1 default=a; start 2 default=a app=a; want default=a",
		"lagging user who is off":    three + "start 1 default=a app=a; start 1 default=a app=a,off; start 2 default=a app=a; want default=a",
		"rules of an old file":       withApp + "start 1 app=b; start 2 app=a,+get; want app=b",
		"removed password":           three + "start 12; want default=a; start 3; want; start 2 default=a; want default=a",
		"lost file":                  three + "start 1 default=b; start 2 partial; start 2 default=a; want default=b; start 13; want default=b",
		"lost users":                 withApp + "start 1 partial; want app=a; start 23 partial; want; start 1 app=a; want app=a",
		"lost file of an old user":   withApp + "start 1 partial; start 2; start 1 app=a; want",
		"only joiners are left":      three + "join 4; start 1; start 4; start 1 default=a; leave 123; start 4; want default=a",
	} {
		c := newCluster()
		for step := range strings.SplitSeq(story, "; ") {
			if err := c.step(strings.Fields(step)); err != nil {
				t.Errorf("%s: %s: %v", name, step, err)
				break
			}
		}
	}
}

// The operator writes versions of a file, each with new passwords. A node starts with a new version, or with any published version that is
// not older than its last. A wiped node joins with any published version.
func TestNoStartRevivesALogin(t *testing.T) {
	fileAt := func(version int) File {
		return fileOf([]string{fmt.Sprint("default=", version), fmt.Sprint("app=", version)})
	}
	rapid.Check(t, func(t *rapid.T) {
		c, versions := newCluster(), map[uint64]int{}
		err, latest := c.step(strings.Fields("found 123 default=0 app=0")), 0
		for range 20 {
			node := rapid.Uint64Range(1, 3).Draw(t, "node")
			_, down := c.missed[node]
			switch event := rapid.SampledFrom([]string{"stop", "wipe", "new", "old", "old"}).Draw(t, "event"); {
			case event == "stop":
				c.missed[node] = c.list().Revision
				continue
			case event == "wipe":
				versions[node] = rapid.IntRange(0, latest).Draw(t, "version")
				c.memories[node] = NewMemory(fileAt(versions[node]))
			case event == "new" && !down:
				latest++
				versions[node] = latest
			default:
				versions[node] = rapid.IntRange(versions[node], latest).Draw(t, "version")
			}
			err = errors.Join(err, c.start(node, fileAt(versions[node])))
			if differing := c.list().Differing(fileAt(latest)); err != nil || len(differing) > 0 {
				t.Fatalf("%q lack version %d, or: %v", differing, latest, err)
			}
		}
	})
}

func TestTheListFollowsARollingRestart(t *testing.T) {
	drawFile := func(t *rapid.T) File {
		f := File{Configured: drawList(t)}
		f.ListsDefault = !f.Users[acl.DefaultUser].Rights.IsAll() || f.Users[acl.DefaultUser].Off
		f.Partial = len(f.Users) == 1 && !f.ListsDefault && rapid.Bool().Draw(t, "partial")
		return f
	}
	rapid.Check(t, func(t *rapid.T) {
		c, nodes := newCluster(), []uint64{1, 2, 3}[:rapid.IntRange(1, 3).Draw(t, "nodes")]
		for _, node := range nodes {
			c.memories[node] = NewMemory(fileOf(nil))
		}
		for range 6 {
			f := drawFile(t)
			for _, node := range rapid.Permutation(nodes).Draw(t, "order") {
				if err := c.start(node, f); err != nil {
					t.Fatal(err)
				}
			}
			equal := func(a, b *acl.User) bool { return a.Describe() == b.Describe() }
			if !maps.EqualFunc(c.list().Users, f.Users, equal) {
				t.Fatalf("the list differs from the file in %q, or has more users", c.list().Differing(f))
			}
		}
	})
}
