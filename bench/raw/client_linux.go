package raw

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/bench/load"
)

// stallLimit ends a load when nothing at all has been answered for so long.
const stallLimit = 30 * time.Second

// Client is many connections on one epoll, driven by one goroutine: a
// pipeline costs a read, a write and a histogram update, no allocation and no
// hand-off. On one core it sends several times what redis-server answers at
// pipeline 16, and somewhat more at pipeline 1.
type Client struct {
	epoll  int
	conns  []conn
	events []unix.EpollEvent

	load      Load
	left      int64 // requests not yet sent, when counted
	deadline  time.Time
	open      int // connections that await replies
	res       Result
	lastReply time.Time
	pace      *pacer // nil in a closed loop
}

type conn struct {
	fd     int
	target int    // index of its address
	out    []byte // the pipeline
	sent   int    // bytes of out that are written
	in     []byte
	have   int     // bytes of in that are read
	tags   []int64 // of the requests of the pipeline
	await  int     // replies to come
	from   time.Time
	hops   int  // redirections of a routed request
	watchW bool // epoll watches for room to write
}

// Dial opens connections to the addresses in turn.
func Dial(addrs []string, conns int) (*Client, error) {
	targets := make([]netip.AddrPort, len(addrs))
	for i, addr := range addrs {
		ap, err := netip.ParseAddrPort(addr)
		if err != nil || !ap.Addr().Is4() {
			return nil, fmt.Errorf("bench: raw client address %q is no IPv4 address and port", addr)
		}
		targets[i] = ap
	}
	ep, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("bench: epoll: %w", err)
	}
	c := &Client{epoll: ep, events: make([]unix.EpollEvent, conns+1)}
	for i := range conns {
		target := i % len(addrs)
		fd, err := dialFD(targets[target])
		if err == nil {
			c.conns = append(c.conns, conn{fd: fd, target: target})
			err = unix.EpollCtl(ep, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)})
		}
		if err != nil {
			c.Close()
			return nil, fmt.Errorf("bench: connection %d to %s: %w", i, addrs[target], err)
		}
	}
	return c, nil
}

// dialFD connects while blocking (loopback answers at once), then is not.
func dialFD(ap netip.AddrPort) (fd int, err error) {
	fd, err = unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, err
	}
	err = unix.Connect(fd, &unix.SockaddrInet4{Port: int(ap.Port()), Addr: ap.Addr().As4()})
	if err == nil {
		err = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NODELAY, 1)
	}
	if err == nil {
		err = unix.SetNonblock(fd, true)
	}
	if err != nil {
		_ = unix.Close(fd)
		return -1, err
	}
	return fd, nil
}

// Close closes all connections.
func (c *Client) Close() {
	for i := range c.conns {
		_ = unix.Close(c.conns[i].fd)
	}
	_ = unix.Close(c.epoll)
}

// Run sends l over all connections and returns when every reply is there. After
// an error the client is of no more use.
func (c *Client) Run(ctx context.Context, l Load) (Result, error) {
	begin := time.Now()
	c.load, c.left, c.open = l, l.Count, 0
	c.res = Result{Hist: load.NewHistogram()}
	c.lastReply = begin
	c.deadline = time.Time{}
	if l.Span > 0 {
		c.deadline = begin.Add(l.Span)
	}
	loop := c.closedLoop
	if l.Interval > 0 {
		loop = c.openLoop
	}
	err := loop(ctx)
	c.res.Elapsed = c.lastReply.Sub(begin)
	return c.res, err
}

// closedLoop sends a pipeline on every connection. receive sends each further one.
func (c *Client) closedLoop(ctx context.Context) error {
	for i := range c.conns {
		if err := c.fire(i, time.Now()); err != nil {
			return err
		}
	}
	for c.open > 0 {
		if err := c.step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// openLoop sends each pipeline when it is due, or as soon after that as a connection is free.
func (c *Client) openLoop(ctx context.Context) (err error) {
	if c.pace, err = newPacer(c.epoll, len(c.conns)/c.groupSize(), c.load); err != nil {
		return err
	}
	defer func() {
		c.pace.close()
		c.pace = nil
	}()
	for {
		if !c.deadline.IsZero() && time.Now().After(c.deadline) {
			c.left = 0
		}
		for c.left > 0 {
			group, due, ok := c.pace.next(time.Now())
			if !ok {
				break
			}
			if err := c.fire(group*c.groupSize(), due); err != nil {
				return err
			}
		}
		if c.left == 0 && c.open == 0 {
			return nil
		}
		if err := c.step(ctx); err != nil {
			return err
		}
	}
}

// step waits for events once and serves them.
func (c *Client) step(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	n, err := unix.EpollWait(c.epoll, c.events, 200)
	if errors.Is(err, unix.EINTR) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("bench: epoll wait: %w", err)
	}
	if idle := n == 0 || n == 1 && c.events[0].Fd == timerEvent; idle && c.open > 0 && time.Since(c.lastReply) > stallLimit {
		return fmt.Errorf("bench: no reply for %s", stallLimit)
	}
	for _, e := range c.events[:n] {
		if e.Fd == timerEvent {
			c.pace.rearm()
			continue
		}
		i := int(e.Fd)
		if e.Events&unix.EPOLLOUT != 0 {
			if err := c.flush(i); err != nil {
				return err
			}
		}
		if e.Events&^unix.EPOLLOUT != 0 {
			if err := c.receive(i); err != nil {
				return err
			}
		}
	}
	return nil
}

// fire sends the next pipeline on connection i, if the load has one.
func (c *Client) fire(i int, now time.Time) error {
	n := c.load.Pipeline
	if c.load.Count > 0 {
		n = int(min(int64(n), c.left))
	}
	if n == 0 || (!c.deadline.IsZero() && !now.Before(c.deadline)) {
		return nil
	}
	c.left -= int64(n)
	k := &c.conns[i]
	k.out, k.tags = k.out[:0], k.tags[:0]
	for range n {
		var tag int64
		k.out, tag = c.load.Requests[k.target].Append(k.out)
		k.tags = append(k.tags, tag)
	}
	k.sent, k.await, k.from, k.hops = 0, n, now, 0
	c.open++
	if c.load.Router != nil {
		return c.route(i)
	}
	return c.flush(i)
}

// groupSize is the number of connections that the pacer treats as one. See Load.Router.
func (c *Client) groupSize() int {
	if c.load.Router == nil {
		return 1
	}
	return len(c.load.Requests)
}

// route moves the request of connection i to the right connection of its group, and sends it.
func (c *Client) route(i int) error {
	k := &c.conns[i]
	j := i - k.target + c.load.Router.Target(k.tags[0])
	to := &c.conns[j]
	k.out, to.out = to.out, k.out
	k.tags, to.tags = to.tags, k.tags
	k.await = 0
	to.sent, to.await, to.from, to.hops = 0, 1, k.from, k.hops
	return c.flush(j)
}

// maxHops limits the redirections of a request. A further MOVED counts as an error.
const maxHops = 16

// takeMoved consumes the reply that k has read, if it is a MOVED that the router follows.
func (c *Client) takeMoved(k *conn) bool {
	reply, whole := bytes.CutSuffix(k.in[:k.have], []byte("\r\n"))
	if !whole || k.await == 0 || k.hops == maxHops || !bytes.HasPrefix(reply, []byte("-MOVED ")) {
		return false
	}
	known := c.load.Router.Follow(k.tags[0], string(reply[bytes.LastIndexByte(reply, ' ')+1:]))
	if known {
		k.have, k.hops = 0, k.hops+1
	}
	return known
}

// flush writes what it can and lets epoll say when it can go on.
func (c *Client) flush(i int) error {
	k := &c.conns[i]
	for k.sent < len(k.out) {
		n, err := unix.Write(k.fd, k.out[k.sent:])
		switch {
		case errors.Is(err, unix.EAGAIN):
			return c.watchWrite(i, true)
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return fmt.Errorf("bench: write: %w", err)
		default:
			k.sent += n
		}
	}
	return c.watchWrite(i, false)
}

func (c *Client) watchWrite(i int, on bool) error {
	k := &c.conns[i]
	if k.watchW == on {
		return nil
	}
	k.watchW = on
	ev := unix.EpollEvent{Events: unix.EPOLLIN, Fd: int32(i)}
	if on {
		ev.Events |= unix.EPOLLOUT
	}
	if err := unix.EpollCtl(c.epoll, unix.EPOLL_CTL_MOD, k.fd, &ev); err != nil {
		return fmt.Errorf("bench: epoll: %w", err)
	}
	return nil
}

// receive reads once and counts the replies that are whole.
func (c *Client) receive(i int) error {
	k := &c.conns[i]
	if len(k.in)-k.have < 16<<10 {
		k.in = append(k.in[:k.have], make([]byte, max(len(k.in), 64<<10))...)
	}
	n, err := unix.Read(k.fd, k.in[k.have:])
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR):
		return nil
	case err != nil:
		return fmt.Errorf("bench: read: %w", err)
	case n == 0:
		return errors.New("bench: the server closed a connection")
	}
	k.have += n
	if c.load.Router != nil {
		if moved := c.takeMoved(k); moved {
			return c.route(i)
		}
	}
	now := time.Now()
	replies, used, err := c.count(k)
	if err != nil {
		return err
	}
	k.have = copy(k.in, k.in[used:k.have])
	if replies == 0 {
		return nil
	}
	load.Record(c.res.Hist, now.Sub(k.from), int64(replies))
	c.res.Done += int64(replies)
	c.lastReply = now
	if k.await > 0 {
		return nil
	}
	c.open--
	if c.pace != nil {
		c.pace.release(i / c.groupSize())
		return nil
	}
	return c.fire(i, now)
}

// failed counts an error reply.
func (c *Client) failed(reply []byte) {
	c.res.errors++
	if bytes.HasPrefix(reply, []byte("-MOVED ")) {
		c.res.Moved++
	} else if c.res.firstText == "" {
		c.res.firstText = string(bytes.TrimSpace(reply))
	}
}

// count checks the whole replies that k has read.
func (c *Client) count(k *conn) (replies, used int, err error) {
	for b := k.in[:k.have]; ; replies++ {
		n, kind := scanReply(b[used:])
		reply := b[used : used+n]
		switch {
		case kind == replyPartial:
			return replies, used, nil
		case kind == replyBroken:
			return 0, 0, fmt.Errorf("bench: not a reply: %.40q", b[used:])
		case k.await == 0:
			return 0, 0, errors.New("bench: more replies than requests")
		case kind == replyError:
			c.failed(reply)
		case c.load.Requests[k.target].Expects(k.tags[len(k.tags)-k.await], reply):
		case kind == replyNil:
			c.res.misses++
		default:
			if c.res.wrong++; c.res.wrong == 1 {
				c.res.wrongText = string(reply[:min(n, 20)])
			}
		}
		used += n
		k.await--
	}
}
