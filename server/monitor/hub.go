package monitor

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/quota"
)

// Hub holds the feeds of all monitors. The zero Hub is ready, and its methods may be called concurrently.
type Hub struct {
	count atomic.Int32

	mu    sync.Mutex
	feeds map[int64]*Feed // by the id of the client
}

// Active reports whether there are any monitors. It costs one atomic load.
func (h *Hub) Active() bool { return h.count.Load() > 0 }

// Subscribe makes a client a monitor. Its lines are queued until Feed.Start, and count against account, which may be nil.
func (h *Hub) Subscribe(client int64, account *quota.Account) *Feed {
	f := &Feed{lines: make(chan []byte, maxQueuedLines), done: make(chan struct{}), account: account}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.feeds == nil {
		h.feeds = make(map[int64]*Feed)
	}
	h.feeds[client] = f
	h.count.Store(int32(len(h.feeds)))
	return f
}

// Has reports whether the client with this id is a monitor.
func (h *Hub) Has(client int64) bool {
	_, ok := h.QueuedBytes(client)
	return ok
}

// QueuedBytes returns the size of the unsent lines of a client. ok is false if the client is not a monitor.
func (h *Hub) QueuedBytes(client int64) (bytes int64, ok bool) {
	if !h.Active() {
		return 0, false
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if f := h.feeds[client]; f != nil {
		return f.bytes.Load(), true
	}
	return 0, false
}

// Unsubscribe stops the feed of a client, if it has one. Any goroutine may call it.
func (h *Hub) Unsubscribe(client int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if f := h.feeds[client]; f != nil {
		delete(h.feeds, client)
		h.count.Store(int32(len(h.feeds)))
		f.stop()
	}
}

// Source is the client that has sent a command.
type Source struct {
	Addr   string
	Socket string // the path of its Unix socket; empty for TCP
	DB     uint8
}

func (s Source) name() string {
	if s.Socket != "" {
		return "unix:" + s.Socket
	}
	return s.Addr
}

// Show sends a command to the monitors, unless Redis hides that command.
func (h *Hub) Show(from Source, cmd *resp.Command, args [][]byte) {
	if !cmd.Is(resp.SkipMonitor) && !cmd.Is(resp.Admin) {
		h.publish(formatLine(time.Now(), int(from.DB), from.name(), Redact(cmd, args)))
	}
}

// ShowScript sends a script and the commands that it ran, with no other line in between. r may be nil.
func (h *Hub) ShowScript(from Source, args [][]byte, r *command.Report) {
	now := time.Now()
	lines := formatLine(now, int(from.DB), from.name(), args)
	if r != nil {
		if r.Overflow {
			h.overflowAll()
			return
		}
		for _, c := range r.Shown {
			lines = append(append(lines, "\r\n+"...), formatLine(now, int(c.DB), "lua", c.Args)...)
		}
	}
	h.publish(lines)
}

// publish queues a line for every monitor and never blocks. All monitors get the lines in the same order.
func (h *Hub) publish(line []byte) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.feeds {
		if f.bytes.Load()+int64(len(line)) > maxQueuedBytes {
			f.overflow()
			continue
		}
		select {
		case f.lines <- line:
			f.bytes.Add(int64(len(line)))
			f.charge()
		default:
			f.overflow()
		}
	}
}

// overflowAll disconnects all monitors, because lines were lost.
func (h *Hub) overflowAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, f := range h.feeds {
		f.overflow()
	}
}
