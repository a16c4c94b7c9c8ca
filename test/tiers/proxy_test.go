//go:build blackbox

package tiers

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"
)

// condition is how a proxy treats new requests.
type condition int

const (
	healthy     condition = iota
	refusing              // it closes the connection
	hanging               // it does not answer, and closes the connection when the condition changes
	unavailable           // it answers 503
)

// proxy stands between nodes and the S3 server. To give a node its own, restart the node with StartWith("--backup.endpoint", p.url).
type proxy struct {
	url     string
	forward httputil.ReverseProxy

	mu      sync.Mutex
	state   condition
	changed chan struct{} // closed when the state changes
	delay   time.Duration
	counts  map[string]int64 // by method
	watcher func(*http.Request)
}

func startProxy(t testing.TB, endpoint string) *proxy {
	target, err := url.Parse(endpoint)
	must(t, err)
	transport := &http.Transport{MaxIdleConnsPerHost: 1024, DisableCompression: true}
	p := &proxy{changed: make(chan struct{}), counts: map[string]int64{}}
	p.forward = httputil.ReverseProxy{
		// The Host header stays, because it is signed.
		Rewrite:   func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = target.Scheme, target.Host },
		Transport: transport, BufferPool: new(buffers), ErrorLog: log.New(io.Discard, "", 0),
	}
	server := httptest.NewServer(p)
	p.url = server.URL
	t.Cleanup(func() {
		p.set(refusing)
		server.CloseClientConnections()
		server.Close()
		transport.CloseIdleConnections()
	})
	return p
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	p.counts[r.Method]++
	p.counts[""]++
	state, changed, delay, watcher := p.state, p.changed, p.delay, p.watcher
	p.mu.Unlock()
	if watcher != nil {
		watcher(r)
	}
	time.Sleep(delay)
	switch state {
	case healthy:
		p.forward.ServeHTTP(w, r)
	case unavailable:
		http.Error(w, "<Error><Code>SlowDown</Code><Message>The test has caused an outage.</Message></Error>", http.StatusServiceUnavailable)
	case hanging:
		select {
		case <-changed:
		case <-r.Context().Done():
		}
		fallthrough
	case refusing:
		panic(http.ErrAbortHandler)
	}
}

func (p *proxy) set(state condition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	close(p.changed)
	p.state, p.changed = state, make(chan struct{})
}

// setDelay adds a delay to each request.
func (p *proxy) setDelay(delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.delay = delay
}

// watch calls watcher before each request is forwarded, until the next call. It may be nil.
func (p *proxy) watch(watcher func(*http.Request)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.watcher = watcher
}

// requests returns how many requests of a method have arrived, failed ones included. The empty method stands for all.
func (p *proxy) requests(method string) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.counts[method]
}

const bufferBytes = 128 << 10

// buffers implements httputil.BufferPool.
type buffers struct{ pool sync.Pool }

func (b *buffers) Get() []byte {
	if buf, ok := b.pool.Get().(*[bufferBytes]byte); ok {
		return buf[:]
	}
	return make([]byte, bufferBytes)
}

func (b *buffers) Put(buf []byte) { b.pool.Put((*[bufferBytes]byte)(buf)) }
