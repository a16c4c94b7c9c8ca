package whole

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
)

const (
	// adminLimit is how long a request to an admin port may take.
	adminLimit = 10 * time.Minute
	// healthyLimit is how long a cluster without faults may take to become healthy.
	healthyLimit = 10 * time.Minute
	// witnesses is how many nodes must call a cluster healthy. Each of them asks all members.
	witnesses = 5
)

// Get returns a page of the admin port.
func (m *Machine) Get(path string) ([]byte, error) { return m.request(http.MethodGet, path, nil) }

// GetJSON decodes a page of the admin port.
func (m *Machine) GetJSON(path string, reply any) error {
	text, err := m.Get(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, reply)
}

// PostJSON sends a request to the admin port, and decodes the reply.
func (m *Machine) PostJSON(path string, request, reply any) error {
	text, err := json.Marshal(request)
	if err == nil {
		text, err = m.request(http.MethodPost, path, text)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(text, reply)
}

func (m *Machine) request(method, path string, body []byte) ([]byte, error) {
	c := m.cluster
	ctx, cancel := context.WithTimeout(c.ctx, adminLimit)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+m.Addr(AdminPort)+path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set(adminapi.Header, "1")
	req.Header.Set("Content-Type", "application/json")
	dial := func(context.Context, string, string) (net.Conn, error) { return m.Dial(AdminPort) }
	res, err := (&http.Transport{DialContext: dial, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return nil, fmt.Errorf("%s of %s: %w", path, m, err)
	}
	text, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s of %s: %s: %s", path, m, res.Status, text)
	}
	return text, errors.Join(err, res.Body.Close())
}

// Sum adds up all series of a metric at some nodes.
func (c *Cluster) Sum(metric string, nodes ...*Machine) (sum float64) {
	for _, m := range nodes {
		page, err := m.Get("/metrics")
		c.must(err)
		found := false
		for line := range strings.Lines(string(page)) {
			if rest, ok := strings.CutPrefix(line, metric); ok && (rest[0] == ' ' || rest[0] == '{') {
				value, err := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
				c.must(err)
				sum, found = sum+value, true
			}
		}
		if !found {
			c.Fatalf("%s has no metric %s", m, metric)
		}
	}
	return sum
}

// Status returns what rondo status shows at the node.
func (m *Machine) Status() (r adminapi.Ring, err error) {
	err = m.GetJSON("/admin/ring", &r)
	return r, err
}

// Order asks the node for a change of the ring, as rondo admin does. A refusal is an error.
func (m *Machine) Order(change adminapi.Change) error {
	var reply adminapi.ChangeReply
	err := m.PostJSON("/admin/order", change, &reply)
	if err == nil && !reply.OK {
		err = fmt.Errorf("%s refuses to %s: %s: %s", m, change.Action, reply.Code, reply.Text)
	}
	m.cluster.Eventf("order %s at %s: %v", change.Action, m, err)
	return err
}

// Leave asks the node to remove members in order. They end by themselves when their data has moved: see AwaitExit.
func (m *Machine) Leave(members ...*Machine) error {
	change := adminapi.Change{Action: "leave"}
	for _, member := range members {
		change.Leave = append(change.Leave, member.Name)
	}
	return m.Order(change)
}

// AwaitHealthy waits until the running nodes are the members of a healthy ring that moves no data.
func (c *Cluster) AwaitHealthy() {
	began := time.Now()
	c.Await("a healthy cluster", healthyLimit, func() error {
		running := c.Running()
		for i := range min(len(running), witnesses) {
			m := running[len(running)-1-i*len(running)/min(len(running), witnesses)]
			r, err := m.Status()
			if err != nil {
				return err
			}
			if !r.Health.Settled() || len(r.Members) != len(running) {
				return fmt.Errorf("%s has %d members of %d in epoch %d, and is %s: %.500q. It waits for %q",
					m, len(r.Members), len(running), r.Epoch, r.Health.Verdict, r.Health.Reasons, r.Wait)
			}
		}
		return nil
	})
	c.Eventf("%d nodes are healthy after %s", len(c.Running()), time.Since(began).Round(time.Millisecond))
}
