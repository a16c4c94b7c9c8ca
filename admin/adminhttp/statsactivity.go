package adminhttp

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
)

// The limits of an Activity. The members share those of slow commands and clients, but each may list at least minShare.
const (
	maxSlow    = 64
	maxClients = 100
	maxHotKeys = 32
	minShare   = 3
	// clientShares is how many full lists of clients the members share, because all clients may be connected to a few nodes.
	clientShares = 3
	// maxNameBytes is where the names of clients, users and libraries are cut.
	maxNameBytes = 128
)

// activityShare is the body of ask.Activity: how many entries the asking node wants.
type activityShare struct {
	Slow    int `json:"slow"`
	Clients int `json:"clients"`
	// Filter selects the clients, as in server.Observer.Clients.
	Filter adminapi.Text `json:"filter"`
}

// nodeActivity is the answer to ask.Activity.
type nodeActivity struct {
	Node string `json:"node"`
	adminapi.Activity
}

func firstOf[T any](all []T, n int) []T { return all[:min(len(all), max(n, 0))] }

// Activity returns the recent activity of all members, and makes them sample hot keys for the next minute. It checks no rights: see
// ActivityFor. The result is shared, so do not change it.
func (api *API) Activity(ctx context.Context) adminapi.Activity {
	return api.watched.activity.get(ctx, gatheredFor, func() adminapi.Activity { return api.FilteredActivity(nil) })
}

// FilteredActivity is Activity with only the clients whose address, name, user or library contains a text. Viewers cannot share its result,
// so each call costs every member as much as CLIENT LIST.
func (api *API) FilteredActivity(filter adminapi.Text) adminapi.Activity {
	members := 1
	if _, m := api.progress(); m != nil {
		members = max(len(m.View().Document.Members), 1)
	}
	share := activityShare{Slow: max(maxSlow/members, minShare), Clients: max(clientShares*maxClients/members, minShare), Filter: filter}
	body, _ := json.Marshal(share) // numbers and a text cannot fail
	nodes, missing := gather(api, ask.Activity, body, api.ownShare(share), func(a nodeActivity) string { return a.Node })
	return mergeActivity(nodes, missing)
}

// AnswerActivity answers ask.Activity.
func (api *API) AnswerActivity(_ object.NodeID, body []byte) ([]byte, error) {
	var share activityShare
	if err := json.Unmarshal(body, &share); err != nil {
		return nil, fmt.Errorf("question about activity: %w", err)
	}
	return json.Marshal(api.ownShare(share))
}

// ownShare returns this node's part of an Activity.
func (api *API) ownShare(share activityShare) nodeActivity {
	a := api.ownActivity()
	if s := api.node.Server(); s != nil && len(share.Filter) > 0 {
		a.Clients, a.ClientCount = clientsOf(a.Node, server.ObserverOf(s), share.Filter)
	}
	a.Slow, a.Clients = firstOf(a.Slow, share.Slow), firstOf(a.Clients, share.Clients)
	return a
}

// ownActivity is kept for longer than ownStats, because it looks at every client.
func (api *API) ownActivity() nodeActivity {
	return api.watched.ownActivity.get(context.Background(), gatheredFor, func() nodeActivity {
		id, _, _ := api.node.Store.Identity()
		if s := api.node.Server(); s != nil {
			return activityOf(member.HexID(id), server.ObserverOf(s))
		}
		return nodeActivity{Node: member.HexID(id)}
	})
}

func activityOf(node string, o server.Observer) nodeActivity {
	a := nodeActivity{Node: node}
	for _, e := range o.Slow(maxSlow) {
		c := adminapi.SlowCommand{
			Node: node, ID: e.ID(), TimeMs: e.When.UnixMilli(), DurationUs: e.Duration.Microseconds(), DB: int(e.DB), Client: e.Addr, ClientName: nameText(e.Name),
			User: nameText(e.User), OmittedArgs: e.OmittedArgs, Partitions: e.Partitions,
		}
		for _, arg := range e.Args {
			c.Args = append(c.Args, adminapi.Text(arg.Text))
			c.OmittedBytes = append(c.OmittedBytes, arg.OmittedBytes)
		}
		a.Slow = append(a.Slow, c)
	}
	for _, k := range o.HotKeys(maxHotKeys) {
		a.HotKeys = append(a.HotKeys, adminapi.HotKey{
			DB: int(k.DB), Key: k.Name, KeyBytes: k.Length, Sum: k.Sum, PerSecond: k.PerSecond, WritesPerSecond: k.WritesPerSecond,
		})
	}
	a.Clients, a.ClientCount = clientsOf(node, o, nil)
	return a
}

// clientsOf returns the first clients that match a filter, and how many clients match.
func clientsOf(node string, o server.Observer, filter adminapi.Text) (listed []adminapi.Connection, total int) {
	clients, total := o.Clients(maxClients, string(filter))
	for _, c := range clients {
		library := bytes.TrimSpace(slices.Concat(nameText(c.Library), []byte(" "), nameText(c.LibraryVersion)))
		listed = append(listed, adminapi.Connection{
			Node: node, ID: c.ID, Addr: c.Addr, Name: nameText(c.Name), User: nameText(c.User), Library: library, DB: c.DB, Command: c.Command, Flags: c.Flags,
			AgeSeconds: c.AgeSeconds, IdleSeconds: c.IdleSeconds, BytesIn: c.BytesIn, BytesOut: c.BytesOut, BufferedBytes: c.BufferedBytes,
		})
	}
	return listed, total
}

func nameText(name string) adminapi.Text {
	if len(name) > maxNameBytes {
		name = name[:maxNameBytes] + "..."
	}
	return adminapi.Text(name)
}

// mergeActivity joins the activity of nodes. It adds up the rates of a key that is hot on several nodes.
func mergeActivity(nodes []nodeActivity, missing []string) adminapi.Activity {
	all := adminapi.Activity{
		Slow: []adminapi.SlowCommand{}, HotKeys: []adminapi.HotKey{}, Clients: []adminapi.Connection{}, Missing: missing, Denied: []string{},
	}
	type keyID struct {
		db, length int
		sum        uint32
		name       string
	}
	index := map[keyID]int{}
	for _, n := range nodes {
		all.Slow = append(all.Slow, n.Slow...)
		all.ClientCount += n.ClientCount
		for _, k := range n.HotKeys {
			id := keyID{k.DB, k.KeyBytes, k.Sum, string(k.Key)}
			if i, known := index[id]; known {
				all.HotKeys[i].PerSecond += k.PerSecond
				all.HotKeys[i].WritesPerSecond += k.WritesPerSecond
			} else {
				index[id], all.HotKeys = len(all.HotKeys), append(all.HotKeys, k)
			}
		}
	}
	for rank := range maxClients { // each node's first client, then each node's second, and so on
		for _, n := range nodes {
			if rank < len(n.Clients) {
				all.Clients = append(all.Clients, n.Clients[rank])
			}
		}
	}
	slices.SortStableFunc(all.Slow, func(a, b adminapi.SlowCommand) int { return cmp.Compare(b.TimeMs, a.TimeMs) })
	slices.SortStableFunc(all.HotKeys, func(a, b adminapi.HotKey) int { return cmp.Compare(b.PerSecond, a.PerSecond) })
	all.Slow, all.HotKeys, all.Clients = firstOf(all.Slow, maxSlow), firstOf(all.HotKeys, maxHotKeys), firstOf(all.Clients, maxClients)
	return all
}

// Rights is what ActivityFor needs of a *server.Login.
type Rights interface {
	May(words ...string) bool
	MayReadIn(db uint8, key []byte) bool
	MayReadAll() bool
}

// ActivityFor returns the part of the activity that a user may see. Slow commands need the right to SLOWLOG GET, clients the right to CLIENT
// LIST, and a hot key the right to read that key. A name that was cut cannot be matched with a pattern, so it needs the right to read all keys.
func ActivityFor(user Rights, a adminapi.Activity) adminapi.Activity {
	a.Denied = []string{}
	if !user.May("slowlog", "get") {
		a.Slow, a.Denied = []adminapi.SlowCommand{}, append(a.Denied, adminapi.PartSlow)
	}
	if !user.MayReadAll() {
		a.HotKeys = slices.DeleteFunc(slices.Clone(a.HotKeys), func(k adminapi.HotKey) bool {
			return k.Cut() || !user.MayReadIn(uint8(k.DB), k.Key)
		})
		a.Denied = append(a.Denied, adminapi.PartHotKeys)
	}
	if !user.May("client", "list") {
		a.Clients, a.Denied = []adminapi.Connection{}, append(a.Denied, adminapi.PartClients)
	}
	return a
}

// The replies to a request for activity that is not authorized.
const (
	activityPasswordText = "usage, keys, commands and clients need the node's requirepass or a user's password: " + loginAdvice
	activityLocalText    = "a node without requirepass shows keys, commands and clients only to its own machine: run the command there, with --addr 127.0.0.1:PORT"
)

// getActivity handles GET /admin/activity. It shows what the caller's user may see.
func (api *API) getActivity(w http.ResponseWriter, r *http.Request) {
	switch c, ok := api.authorizeViewer(w, r); {
	case !ok:
	case c.owner:
		writeCompact(w, api.Activity(r.Context()))
	default:
		writeCompact(w, ActivityFor(c.user, api.Activity(r.Context())))
	}
}

// authorizeViewer returns the caller of a request that shows the names of keys. A user without a password must be on this machine.
// If the caller may see no names, it replies with an error and returns false.
func (api *API) authorizeViewer(w http.ResponseWriter, r *http.Request) (c caller, ok bool) {
	if r.Header.Get(adminapi.Header) == "" {
		refuse(w, errNoHeader)
		return c, false
	}
	c = api.callerOf(r)
	switch {
	case c.owner:
		return c, true
	case errors.Is(c.err, resp.ErrProtected), errors.Is(c.err, login.ErrForeignHost), c.err == nil && c.user.NoPassword() && !c.local:
		http.Error(w, activityLocalText, http.StatusForbidden)
	case c.err != nil:
		refuse(w, c.explain(activityPasswordText))
	default:
		return c, true
	}
	return c, false
}
