package server

import (
	"bytes"
	"iter"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/pubsub"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/executor"
	"github.com/rondokv/rondo/server/push"
	"github.com/rondokv/rondo/server/stats"
)

// scriptServices returns what scripts need of a server.
func (s *Server) scriptServices() command.Services {
	topic := func(shard bool) pubsub.Topic {
		if shard {
			return pubsub.Shard
		}
		return pubsub.Channel
	}
	return command.Services{
		Busy:       s.node.MarkBusy,
		Databases:  s.node.Databases(),
		Tiered:     s.tiered,
		Pool:       new(sync.Pool),
		SkipClock:  s.node.SkipClock,
		TracksUses: s.node.Evictor().Tracking,
		Prepare:    s.followForScript,
		Receivers: func(m *command.Message, client command.Options) int {
			return s.receivers(&pubsub.Message{Topic: topic(m.Shard), Name: m.Channel}, client)
		},
		Run: func(c *command.Caller, cmd *resp.Command, args [][]byte) resp.Value {
			return scriptCall{s, c, cmd, args}.run()
		},
	}
}

// receivers counts as publishCommand would for a script's client, which may be connected to another node.
func (s *Server) receivers(m *pubsub.Message, client command.Options) int {
	local, remote := s.hub.Receivers(m, client.Node)
	switch {
	case !client.ClusterMode:
		return local + remote
	case s.isOwnClient(client):
		return local
	}
	return remote
}

// isOwnClient reports whether a script's client in cluster mode is connected to this node.
func (s *Server) isOwnClient(client command.Options) bool {
	t := s.topology()
	return client.Node == 0 || client.Node == t.Members[t.SelfIndex].Node
}

// followForScript is command.Services.Prepare. It fetches the subscribers of other nodes that a command counts.
func (s *Server) followForScript(cmd *resp.Command, args [][]byte, client command.Options) (wait func()) {
	told := s.hub.Follow(cmd, args, push.Reach{All: !client.ClusterMode || cmd.Publishes() && !s.isOwnClient(client)})
	if !told.Pending() {
		return nil
	}
	return told.Wait
}

// scriptCall is a script's call of a command that is not an operation on keys. It runs with partitions locked, perhaps at another node
// than the client's, and perhaps several times.
type scriptCall struct {
	srv    *Server
	caller *command.Caller
	cmd    *resp.Command
	args   [][]byte
}

const (
	whyNotInScripts = "send it as a command of its own, not from a script"
	whyNoKeyspace   = "send the command outside the script, and pass the keys to the script"
	whyNoRingInfo   = "the section Ring is not available in scripts; send INFO ring as a command of its own"
)

func (c scriptCall) run() resp.Value {
	switch c.cmd.Name {
	case "keys":
		return c.onKeyspace(c.keys)
	case "scan":
		o, bad := parseScan(c.args)
		if bad != "" {
			return bad.Value()
		}
		return c.onKeyspace(func(all *command.Keyspace) (resp.Value, error) { return c.scan(all, &o) })
	case "dbsize":
		return c.onKeyspace(c.size)
	case "randomkey":
		return c.onKeyspace(c.randomKey)
	case "cluster|countkeysinslot", "cluster|getkeysinslot":
		return c.keysInSlot()
	case "flushdb", "flushall":
		if !flushOptionsOK(c.args[1:]) {
			return resp.ErrSyntax.Value()
		}
		return c.onKeyspace(c.flush)
	case "info":
		return c.info()
	case "wait", "waitaof":
		return waitInScript(c.cmd, c.args)
	case "pubsub|channels", "pubsub|shardchannels", "pubsub|numsub", "pubsub|shardnumsub", "pubsub|numpat":
		return c.srv.hub.Describe(c.cmd, c.args, push.Reach{All: !c.caller.Options().ClusterMode})
	case "cluster|info", "cluster|nodes", "cluster|shards", "cluster|slots":
		return c.clusterState()
	}
	return c.describe()
}

// describe runs a command that only describes the server, and refuses any other command.
func (c scriptCall) describe() resp.Value {
	e := c.srv.table.named[c.cmd.Name]
	switch {
	case e == nil:
		return resp.NotSupported(c.cmd.Name, whyNotInScripts).Value()
	case e.refused != "":
		return resp.NotSupported(c.cmd.Name, e.refused).Value()
	case !e.describes && !strings.HasSuffix(c.cmd.Name, "|help"):
		return resp.NotSupported(c.cmd.Name, whyNotInScripts).Value()
	}
	// The client's own session may be at another node.
	standIn := &session{srv: c.srv, port: modeOf(c.caller.Options().ClusterPort), db: c.caller.DB()}
	return e.run(standIn, e.cmd, c.args)
}

// clusterState is CLUSTER INFO, NODES, SHARDS or SLOTS. Unlike clusterMap, it does not assume that the client routes by the reply.
func (c scriptCall) clusterState() resp.Value {
	if !c.caller.Options().ClusterPort {
		return resp.ErrClusterDisabled.Value()
	}
	t := c.srv.topology()
	switch c.cmd.Name {
	case "cluster|info":
		return resp.Verbatim(clusterInfoText(t))
	case "cluster|nodes":
		return resp.Verbatim(t.Replies().Nodes)
	case "cluster|shards":
		return t.ShardsReply()
	}
	return t.SlotsReply()
}

func modeOf(cluster bool) mode {
	if cluster {
		return clusterMode
	}
	return plainMode
}

// onKeyspace runs a command on all keys. A failure of the node ends the script, because its code promises that nothing was stored.
func (c scriptCall) onKeyspace(run func(*command.Keyspace) (resp.Value, error)) resp.Value {
	all := c.caller.Keyspace()
	if all == nil {
		all = c.caller.ClusterKeyspace(func() command.Lister { return newScriptLister(c.srv) })
	}
	if all == nil {
		return resp.NotSupported(c.cmd.Name, whyNoKeyspace).Value()
	}
	reply, err := run(all)
	if err != nil {
		c.caller.Abort(resp.Error(c.srv.nodeError(err).Str))
	}
	return reply
}

// listedNameCost is the memory of a name in a reply, without its bytes.
const listedNameCost = 32

// list returns the names that a scan finds, and its next cursor.
func (c scriptCall) list(all *command.Keyspace, o *scanOptions) (names []resp.Value, next uint64, err error) {
	next, err = all.Match(c.caller.DB(), o.pattern, o.cursor, o.count, func(name []byte, t object.Type) (kept int) {
		if !o.wants(name, t) {
			return 0
		}
		names = append(names, resp.Bulk(bytes.Clone(name)))
		return len(name) + listedNameCost
	})
	return names, next, err
}

func (c scriptCall) keys(all *command.Keyspace) (resp.Value, error) {
	names, _, err := c.list(all, &scanOptions{count: math.MaxInt, pattern: append([]byte{}, c.args[1]...)}) // never nil, which matches all
	return resp.Array(names...), err
}

func (c scriptCall) scan(all *command.Keyspace, o *scanOptions) (resp.Value, error) {
	names, next, err := c.list(all, o)
	return scanReply(next, names), err
}

func (c scriptCall) size(all *command.Keyspace) (resp.Value, error) {
	n, err := all.Size(c.caller.DB())
	return resp.Int(n), err
}

func (c scriptCall) randomKey(all *command.Keyspace) (resp.Value, error) {
	name, ok, err := all.Random(c.caller.DB())
	if !ok {
		return resp.Nil(), err
	}
	return resp.Bulk(name), err
}

// keysInSlot is clusterKeysInSlot for a script. It lists the slot for a count too, because the script may have changed keys. Any node
// answers for any slot, since a script may run at another node than its client's.
func (c scriptCall) keysInSlot() resp.Value {
	q, bad := parseSlotQuery(c.args)
	switch {
	case !c.caller.Options().ClusterPort:
		return resp.ErrClusterDisabled.Value()
	case bad != "":
		return bad.Value()
	}
	return c.onKeyspace(func(all *command.Keyspace) (resp.Value, error) {
		if q.counts {
			n, err := all.InSlot(q.slot, math.MaxInt, func([]byte) int { return 0 })
			return resp.Int(int64(n)), err
		}
		var names []resp.Value
		_, err := all.InSlot(q.slot, q.most, func(name []byte) (kept int) {
			names = append(names, resp.Bulk(bytes.Clone(name)))
			return len(name) + listedNameCost
		})
		return resp.Array(names...), err
	})
}

func (c scriptCall) flush(all *command.Keyspace) (resp.Value, error) {
	dbs := object.DBSetOf(c.caller.DB())
	if c.cmd.Name == "flushall" {
		dbs = object.FirstDBs(c.srv.node.UsedDatabases()).Minus(c.srv.node.Outbox().FeedDB())
	}
	return resp.OK(), all.Flush(dbs)
}

// info leaves out the section Ring, whose figures need the locks of the partitions.
func (c scriptCall) info() resp.Value {
	if slices.ContainsFunc(c.args[1:], func(name []byte) bool { return resp.EqualFold(name, "ring") }) {
		return resp.NotSupported(c.cmd.Name, whyNoRingInfo).Value()
	}
	o := c.caller.Options()
	req := c.srv.infoRequest(c.args, modeOf(o.ClusterMode), modeOf(o.ClusterPort))
	req.ClusterPort = o.ClusterPort && c.caller.DB() == 0
	req.InScript, req.Pending = true, *c.caller.Pending()
	return c.srv.info.Info(req)
}

// scriptLister lists all keys of a cluster at QUORUM, for one script. It implements command.Lister and keyspace.Client.
type scriptLister struct {
	srv   *Server
	keys  keyspace.Reader
	began int64
}

func newScriptLister(srv *Server) *scriptLister {
	l := &scriptLister{srv: srv, began: srv.nanos()}
	l.keys = srv.keys.At(quorum.Choice{Level: quorum.Quorum}, l)
	return l
}

// typeDisputed stands for the type of a key on which the replicas disagree.
const typeDisputed = object.TypeCount

// ReadTypes leaves the keys to the script's transaction. A read of its own could wait for a key that the script has locked.
func (l *scriptLister) ReadTypes(_ uint8, keys []*keyspace.Listed) error {
	for _, k := range keys {
		k.Type = typeDisputed
	}
	return nil
}

func (l *scriptLister) Slot(key object.KeyRef) object.Slot { return l.srv.opt.Layout.Slot(key) }

// Stopped applies transaction-max-time, since a script that only lists keys meets no other check of that limit.
func (l *scriptLister) Stopped() error {
	switch most := int64(l.srv.live.Load().Transactions.Time); {
	case l.srv.conns.Stopping():
		return executor.ErrClosing
	case most > 0 && l.srv.nanos()-l.began > most:
		return &span.LimitError{Limit: span.LimitTime, Most: most}
	}
	return nil
}

func (l *scriptLister) Page(db uint8, pattern []byte, cursor uint64, count int) (command.KeyPage, resp.Error) {
	var keys []command.ListedKey
	next, err := l.keys.Scan(keyspace.All, db, cursor, count, func(name []byte, t object.Type) {
		if t == typeDisputed {
			t = object.TypeNone
		}
		if pattern == nil || matches(pattern, name) {
			keys = append(keys, command.ListedKey{Name: bytes.Clone(name), Type: t})
		}
	})
	return command.KeyPage{Keys: keys, Next: next}, l.failure(err)
}

// Size counts a disputed key as present.
func (l *scriptLister) Size(db uint8) (int64, resp.Error) {
	n, err := l.keys.Size(keyspace.All, db)
	return n, l.failure(err)
}

func (l *scriptLister) SlotSizes(db uint8) (iter.Seq2[uint64, int64], resp.Error) {
	_, slots := l.keys.SlotSizes(keyspace.All, db)
	return slots, l.failure(nil)
}

// failure returns the error that ends the script after a question, or nothing.
func (l *scriptLister) failure(err error) resp.Error {
	if err == nil {
		err = l.Stopped()
	}
	if err == nil {
		return ""
	}
	return resp.Error(l.srv.nodeError(err).Str)
}

// The client's node counts and shows the commands of a script once the script is done, wherever and however often it was evaluated.

// countCalls adds the commands of a script to the statistics. They have no time of their own, since the script counts it. r may be nil.
func (s *session) countCalls(r *command.Report) {
	if r == nil {
		return
	}
	srv := s.srv
	for _, d := range r.Denied {
		s.noteDenial("lua", d)
	}
	var calls int64
	for _, c := range r.Commands {
		if e := srv.table.named[c.Name]; e != nil {
			e.stats.Calls.Add(c.Calls)
			addAny(&e.stats.Failed, c.Failed)
			addAny(&e.stats.Rejected, c.Rejected)
		}
		calls += c.Calls
		s.pipe.tally.scripted += c.Calls + c.Rejected
	}
	addAny(&srv.totals.Commands, calls)
	addAny(&srv.totals.Hits, r.Hits)
	addAny(&srv.totals.Misses, r.Misses)
	for _, e := range r.Errors {
		if e.Count > 0 {
			srv.totals.Errors.Add(e.Count)
			srv.totals.ErrorsByCode.AddCode(stats.ErrorCode(e.Code+" "), e.Count)
		}
	}
}

// addAny adds to a counter that all cores share, unless n is 0.
func addAny(counter *atomic.Int64, n int64) {
	if n != 0 {
		counter.Add(n)
	}
}
