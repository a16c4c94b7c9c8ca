package raw

import (
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// timerEvent stands for the timer in an epoll event, where a connection has its index.
const timerEvent = -1

// pacer is the schedule of an open loop. A timer wakes the epoll at every tick, because the timeout of epoll_wait counts whole
// milliseconds, which would be reported as the server's latency.
type pacer struct {
	timer    int
	interval time.Duration
	tick     time.Duration // at least interval
	begin    time.Time
	taken    int64    // pipelines
	free     chan int // queue of the connections that await no reply; it has space for all
}

func newPacer(epoll, conns int, l Load) (*pacer, error) {
	timer, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC|unix.TFD_NONBLOCK)
	if err != nil {
		return nil, fmt.Errorf("bench: timer: %w", err)
	}
	p := &pacer{timer: timer, interval: l.Interval, tick: max(l.Interval, l.Tick), free: make(chan int, conns)}
	for i := range conns {
		p.release(i)
	}
	// The schedule starts before the timer, so that a pipeline is due at each tick.
	p.begin = time.Now()
	every := unix.NsecToTimespec(int64(p.tick))
	err = unix.TimerfdSettime(timer, 0, &unix.ItimerSpec{Interval: every, Value: every}, nil)
	if err == nil {
		err = unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, timer, &unix.EpollEvent{Events: unix.EPOLLIN, Fd: timerEvent})
	}
	if err != nil {
		p.close()
		return nil, fmt.Errorf("bench: timer: %w", err)
	}
	return p, nil
}

// next takes a connection for the next pipeline, if that pipeline is due and a connection is free.
func (p *pacer) next(now time.Time) (conn int, due time.Time, ok bool) {
	due = p.begin.Add((time.Duration(p.taken) * p.interval).Truncate(p.tick))
	if len(p.free) == 0 || now.Before(due) {
		return 0, due, false
	}
	p.taken++
	return <-p.free, due, true
}

func (p *pacer) release(conn int) { p.free <- conn }

// rearm reads the count of ticks, so that the timer wakes the epoll only at its next tick.
func (p *pacer) rearm() {
	var ticks [8]byte
	_, _ = unix.Read(p.timer, ticks[:]) // after a failure the epoll reports the timer again
}

func (p *pacer) close() { _ = unix.Close(p.timer) }
