package node

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
)

const (
	warnBefore  = 30 * 24 * time.Hour // the most time before an expiry at which warnings begin
	warnEvery   = 24 * time.Hour
	expiryEvery = time.Minute // how often the files are read although no handshake needs them
)

// expiring is the certificate that expires first among those of one file.
type expiring struct {
	use, file   string // use is the label of the metric
	from, until time.Time
}

// firstToExpire returns the earliest expiry in the content of a PEM file; false if it has no certificate.
func firstToExpire(file string, content []byte) (first expiring, found bool) {
	for _, cert := range parseCertificates(content) {
		if !found || cert.NotAfter.Before(first.until) {
			first, found = expiring{file: file, from: cert.NotBefore, until: cert.NotAfter}, true
		}
	}
	return first, found
}

// isSoon reports whether the expiry is near enough for a warning, or is past.
func (e expiring) isSoon(now time.Time) bool {
	return e.until.Sub(now) <= min(warnBefore, e.until.Sub(e.from)/3)
}

// expiryWatch reports when the certificates in use expire, as metrics, in the log and in the status.
type expiryWatch struct {
	log  *slog.Logger
	stop context.CancelFunc // nil until start
	done sync.WaitGroup

	mu     sync.Mutex
	sides  map[string]*credentials // by use
	warned map[string]warning      // by use
}

// warning is the last warning about one use.
type warning struct{ at, until time.Time }

func newExpiryWatch(log *slog.Logger) *expiryWatch {
	return &expiryWatch{log: log, sides: map[string]*credentials{}, warned: map[string]warning{}}
}

// add watches the credentials of one side, "client" or "peer", if they are not nil.
func (w *expiryWatch) add(use string, c *credentials) {
	if c == nil {
		return
	}
	w.mu.Lock()
	w.sides[use] = c
	w.mu.Unlock()
	w.warn(time.Now())
}

func (w *expiryWatch) start(ctx context.Context) {
	ctx, w.stop = context.WithCancel(context.WithoutCancel(ctx))
	w.done.Go(func() {
		tick := time.NewTicker(expiryEvery)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case now := <-tick.C:
				w.warn(now)
			}
		}
	})
}

func (w *expiryWatch) close() {
	if w.stop != nil {
		w.stop()
	}
	w.done.Wait()
}

// look loads renewed files, and returns the expiries of the certificates that are then in use.
func (w *expiryWatch) look(now time.Time) (all []expiring) {
	for _, use := range []string{"client", "peer"} {
		w.mu.Lock()
		c := w.sides[use]
		w.mu.Unlock()
		if c == nil {
			continue
		}
		c.config(now)
		for _, e := range *c.expiries.Load() {
			e.use = use + e.use
			all = append(all, e)
		}
	}
	return all
}

// due returns the certificates that expire soon or have expired. It leaves out an expired authority, whose file may also have its successor.
func (w *expiryWatch) due(now time.Time) (all []adminapi.Certificate) {
	settings := map[string]string{"client": "tls.cert", "client-ca": "tls.client-ca", "peer": "peer-tls", "peer-ca": "ca.crt of peer-tls"}
	for _, e := range w.look(now) {
		expired := now.After(e.until)
		if e.isSoon(now) && (!expired || !strings.HasSuffix(e.use, "-ca")) {
			all = append(all, adminapi.Certificate{Setting: settings[e.use], Until: e.until, Expired: expired})
		}
	}
	return all
}

// warn logs each certificate that expires soon, once a day, and at once when it has expired.
func (w *expiryWatch) warn(now time.Time) {
	for _, e := range w.look(now) {
		if !e.isSoon(now) || !w.isDue(e, now) {
			continue
		}
		if now.After(e.until) {
			w.log.Error("a certificate has expired", "use", e.use, "file", e.file, "until", e.until)
		} else {
			w.log.Warn("a certificate expires soon", "use", e.use, "file", e.file, "until", e.until)
		}
	}
}

func (w *expiryWatch) isDue(e expiring, now time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	last := w.warned[e.use]
	if last.until.Equal(e.until) && now.Sub(last.at) < warnEvery && last.at.After(e.until) == now.After(e.until) {
		return false
	}
	w.warned[e.use] = warning{at: now, until: e.until}
	return true
}

func (w *expiryWatch) figures() (all []figure) {
	const help = "When the first certificate in a file of tls.cert, tls.client-ca or peer-tls expires, in Unix seconds."
	for _, e := range w.look(time.Now()) {
		all = append(all, figureOf("expiry_timestamp_seconds", help, e.until.Unix()).with("use", e.use),
			figureOf("lifetime_seconds", "The whole period of validity of the certificate that expires first.", e.until.Unix()-e.from.Unix()).with("use", e.use))
	}
	return all
}
