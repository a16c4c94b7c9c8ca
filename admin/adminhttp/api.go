package adminhttp

import (
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/backuprunner"
	"github.com/rondokv/rondo/admin/login"
	"github.com/rondokv/rondo/admin/restorer"
	"github.com/rondokv/rondo/admin/usage"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/routing/topology"
)

// Options are the parts of a node that the API uses.
type Options struct {
	Log   *slog.Logger
	Store *engine.Store
	State *member.State // nil for a standalone node that cannot be joined
	Meter *usage.Meter
	Gate  *login.Gate

	Advertise, Forward string // the addresses for clients
	Description        gossip.Description
	Replicas           int         // the setting replicas
	MemoryLimit        int64       // the setting memory.limit
	BackupTo           string      // the setting backup.to
	EncryptsBackups    bool        // backup.public-keys is set
	NeedsLocalQuorum   func() bool // see adminapi.Ring; nil: false
	Backups            *backuprunner.Runner
	Restorer           *restorer.Restorer

	// These parts appear while the node starts. Handlers call the functions concurrently.
	Membership func() *member.Membership // returns nil until the node has links
	Upgrade    func() *member.Upgrade    // returns nil until the node has a core
	Topology   func() *topology.Topology // called only after Membership has returned a member with a ring
	Grown      func() bool               // see adminapi.Ring; called like Topology, and may be nil
	Core       func() *cluster.Node      // called only if State is nil
	Server     func() *server.Server     // returns nil until the node serves clients
	Outboxes   func() []adminapi.Outbox  // likewise; may be nil

	// Files reads the files that the node needs for a start. It may be nil.
	Files func() adminapi.Files
}

// API is the admin API of one node.
type API struct {
	node    Options
	advice  adviceCache
	watched watched

	sampledUsage, exactUsage measuring

	backupStarter atomic.Value // starterOf the request to this node that started the last backup
}

// New returns the API of a node. Close it before the store.
func New(o Options) *API {
	api := &API{node: o, watched: watched{started: time.Now()}}
	api.watched.recorder.start(api.sample)
	return api
}

// Close stops the recording of the node's figures, and waits for the requests that are reading keys.
func (api *API) Close() {
	api.watched.recorder.close()
	api.sampledUsage.discard()
	api.exactUsage.discard()
}

// Register adds the handlers to mux.
func (api *API) Register(mux *http.ServeMux) {
	mux.HandleFunc("GET /admin/nodes", func(w http.ResponseWriter, _ *http.Request) { writeJSON(w, api.nodeList()) })
	mux.HandleFunc("GET /admin/ring", api.getRing)
	mux.HandleFunc("POST /admin/order", api.requiring(toOperate, api.postChange))
	mux.HandleFunc("POST "+adminapi.FinishUpgradePath, api.requiring(toOperate, api.postFinishUpgrade))
	mux.HandleFunc("POST /admin/repair", api.requiring(toOperate, api.postRepair))
	mux.HandleFunc("POST /admin/audit", api.requiring(toOperate, api.serveAudit))
	mux.HandleFunc("GET /admin/audit", api.serveAudit)
	mux.HandleFunc("POST /admin/scrub", api.requiring(toOperate, api.postScrub))
	mux.HandleFunc("GET /admin/scrub", func(w http.ResponseWriter, _ *http.Request) { api.showScrub(w, false) })
	mux.HandleFunc("GET "+adminapi.TierPath, api.getTier)
	mux.HandleFunc("POST "+adminapi.TierRecallPath, api.requiring(toOperate, api.postTier))
	mux.HandleFunc("POST "+adminapi.TierResumePath, api.requiring(toOperate, api.postTier))
	mux.HandleFunc("POST /admin/backup", api.postBackup)
	mux.HandleFunc("POST /admin/restore", api.requiring(toRestore, api.postRestore))
	mux.HandleFunc("GET /admin/backup", api.getBackup)
	mux.HandleFunc("GET /admin/stats", api.getStats)
	mux.HandleFunc("GET /admin/activity", api.getActivity)
	mux.HandleFunc("GET "+adminapi.UsagePath, api.getUsage)
	mux.HandleFunc("GET /admin/advise", func(w http.ResponseWriter, r *http.Request) { writeJSON(w, api.Advice(r.Context())) })
}

// progress returns the state of the node on its way to a ring.
func (api *API) progress() (state string, m *member.Membership) {
	if api.node.State == nil {
		return adminapi.StateStandalone, nil
	}
	if m := api.node.Membership(); m != nil && m.View() != nil {
		if m.Gone() { // it answers for some seconds more
			return adminapi.StateRemoved, m
		}
		return adminapi.StateFormed, m
	}
	if api.node.State.Gone() {
		return adminapi.StateRemoved, nil
	}
	if api.node.State.Joining() {
		return adminapi.StateWaiting, nil
	}
	return adminapi.StateForming, nil
}

func writeJSON(w http.ResponseWriter, v any) {
	b, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	// With a length, a flush sends the whole reply. Otherwise the last chunk waits until the handler returns.
	w.Header().Set("Content-Length", strconv.Itoa(len(b)+1))
	_, _ = w.Write(append(b, '\n')) // an error means that the client has gone
}

// noRingText explains why a node without a ring refuses admin commands, and what to do instead.
func noRingText(state string) string {
	const useMember = "send the command to a member (--addr). Do not do that for node leave, which would remove that member: stop this node instead"
	switch state {
	case adminapi.StateStandalone:
		return "this node is standalone and cannot be joined, so there is no ring to change. Start it with gossip and peer addresses that other nodes can reach " +
			"(off loopback with gossip-key and peer-tls, or --insecure): its log says what is missing"
	case adminapi.StateRemoved:
		return "this node is no longer a member of the ring, and is about to stop. For another command than node leave, name a member with --addr"
	case adminapi.StateWaiting:
		return "this node waits to be admitted to the ring: " + useMember
	}
	return "the ring is not formed yet: /readyz of this node says what it waits for"
}

const maxRequestBytes = 1 << 20

// decodeRequest reads the JSON body of a POST.
func decodeRequest(r *http.Request, x any) error {
	dec := json.NewDecoder(io.LimitReader(r.Body, maxRequestBytes))
	dec.DisallowUnknownFields()
	return dec.Decode(x)
}

// ringMember returns the node's membership. If the node has no ring, it replies with an error and returns nil.
func (api *API) ringMember(w http.ResponseWriter) *member.Membership {
	state, m := api.progress()
	if state != adminapi.StateFormed || m.Keeper() == nil {
		http.Error(w, noRingText(state), http.StatusConflict)
		return nil
	}
	return m
}

func b2i(b bool) int {
	if b {
		return 1
	}
	return 0
}
