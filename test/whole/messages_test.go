package whole_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/whole"
)

// listener is a subscriber of the channel news and of all keyspace events.
type listener struct {
	mu       sync.Mutex
	messages []string
	events   int
	closed   bool
}

func listen(c *whole.Cluster, m *whole.Machine) *listener {
	l := new(listener)
	client := c.NewClient(fmt.Sprint("the subscriber at ", m), m)
	client.ReplyLimit = 0
	client.Must("PSUBSCRIBE", "[n_]*")
	conn, _ := client.Conn() // it is connected
	c.Go(func() {
		defer client.Close()
		for l.note(redis.Strings(conn.Receive())) {
		}
	})
	return l
}

func (l *listener) note(push []string, err error) (more bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err != nil:
		l.closed = true
	case push[2] == "news":
		l.messages = append(l.messages, push[3])
	default:
		l.events++
	}
	return !l.closed
}

// expect checks that the subscriber is connected, and has got exactly these messages and so many events.
func (l *listener) expect(c *whole.Cluster, after string, messages []string, events int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || !slices.Equal(l.messages, messages) || l.events != events {
		c.Fatalf("after %s: closed %v, %d of %d messages, %d of %d events", after, l.closed, len(l.messages), len(messages), l.events, events)
	}
}

func (l *listener) isClosed() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.closed
}

func messageOptions() whole.Options {
	return whole.Options{Nodes: 3, Settings: map[string]string{"notify-keyspace-events": "KA"}}
}

// TestSubscriberOutlivesFaults checks that a subscriber stays connected, and gets each message once and in order.
func TestSubscriberOutlivesFaults(t *testing.T) {
	whole.Run(t, messageOptions(), func(c *whole.Cluster) {
		from, to := c.Node(0), c.Node(1)
		third := c.Node(2)
		subscriber := listen(c, to)
		var sent []string
		events := 0
		publishFor := func(d time.Duration, writes bool) {
			client := c.NewClient("publisher", from)
			defer client.Close()
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
				sent = append(sent, fmt.Sprint(len(sent)))
				client.Must("PUBLISH", "news", sent[len(sent)-1])
				if writes {
					client.Must("INCR", fmt.Sprint("k", events%10))
					events++
				}
			}
		}
		settle := func(after string) {
			time.Sleep(3 * time.Second)
			subscriber.expect(c, after, sent, events)
		}
		one := func(m *whole.Machine) []*whole.Machine { return []*whole.Machine{m} }

		for name, cut := range map[string]func(a, b []*whole.Machine) func(){"a cut link": c.Split, "a one-way cut": c.Cut} {
			repair := cut(one(from), one(to))
			publishFor(5*time.Second, false)
			publishFor(15*time.Second, true)
			settle(name)
			time.AfterFunc(time.Second, repair)
			publishFor(5*time.Second, false)
			settle("the repair of " + name)
			c.AwaitHealthy()
		}
		for _, pause := range []time.Duration{100 * time.Millisecond, 3 * time.Second} {
			time.AfterFunc(pause, to.Freeze())
			publishFor(pause+time.Second, false)
			settle(fmt.Sprint("a pause of ", pause))
		}
		third.Kill()
		publishFor(15*time.Second, false)
		third.Start()
		c.AwaitHealthy()
		for _, end := range []func(){from.Kill, from.Stop} {
			end()
			from.Start()
			c.AwaitHealthy()
			publishFor(time.Second, true)
		}
		settle("restarts")
	})
}

// TestSubscriberThatMissedMessagesIsClosed checks the faults in which messages are dropped.
func TestSubscriberThatMissedMessagesIsClosed(t *testing.T) {
	whole.Run(t, messageOptions(), func(c *whole.Cluster) {
		from, to := c.Node(0), c.Node(1)
		for name, fault := range map[string]func(){
			"a long split":      func() { time.Sleep(20 * time.Second) },
			"a kill in a split": func() { time.Sleep(4 * time.Second); from.Kill(); from.Start() },
		} {
			subscriber := listen(c, to)
			repair := c.Split([]*whole.Machine{from}, c.Except(from))
			c.NewClient("publisher", from).Must("PUBLISH", "news", "lost")
			fault()
			repair()
			c.AwaitHealthy()
			time.Sleep(3 * time.Second)
			if !subscriber.isClosed() {
				c.Fatalf("after %s, the subscriber is still connected", name)
			}
		}
	})
}
