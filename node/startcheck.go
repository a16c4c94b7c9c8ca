package node

import (
	"context"
	"crypto/x509"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/node/location"
	"github.com/rondokv/rondo/objectstore"
)

const (
	// startCheckFor is how long a result is reused, so that frequent requests for the status read no further files.
	startCheckFor = time.Second
	// startCheckPatience is how long the files may take. A member has a second to answer a request for the status.
	startCheckPatience = 400 * time.Millisecond
	// startFaultEvery is how often the log repeats a fault, whose reason may have changed.
	startFaultEvery = time.Minute
)

// startCheck finds out whether the node could start again with its present files. It calls the functions of the start that only read.
type startCheck struct {
	log *slog.Logger
	// settings returns the settings that the next start would get.
	settings func() (conf.Config, error)
	// self returns the node as its peers check it. It is nil if the node cannot be joined.
	self func() peer.Peer
	// hasPeers reports whether the ring has other members.
	hasPeers func() bool
	// fitsRing refuses settings that contradict the stored ring. It may be nil.
	fitsRing func(conf.Config) error

	reads stdx.DetachGate

	mu      sync.Mutex // held during a check
	checked time.Time
	fault   startFault
	logged  time.Time
}

// startFault is why a start would fail. The zero value means that it would succeed.
type startFault struct {
	summary string // for the status, which needs no login. So it has no path, and nothing from a file
	reason  string // for the log
}

// newStartCheck returns the check of a node that has started with cfg. REQUIRES: n.state no longer changes.
func (n *Node) newStartCheck(cfg conf.Config) *startCheck {
	c := &startCheck{log: n.log, settings: n.reload}
	if c.settings == nil {
		c.settings = func() (conf.Config, error) { return cfg, nil }
	}
	c.hasPeers = func() bool {
		m := n.connected.Load()
		return m != nil && m.Core() != nil && len(m.View().Document.Members) > 1
	}
	c.fitsRing = func(next conf.Config) error { return member.CheckSettings(memberSettings(next, n), n.store) }
	if n.state != nil {
		id, _, _ := n.store.Identity()
		c.self = func() peer.Peer { return peer.Peer{ID: id, Addr: n.peerAddr(id)} }
	}
	return c
}

// CheckStart returns why a node could not start with these settings and their files; nil if it could. It does not know the node's store
// or identity, so it checks neither the stored ring nor the settings for peers.
func CheckStart(cfg conf.Config) error {
	c := startCheck{settings: func() (conf.Config, error) { return cfg, nil }, hasPeers: func() bool { return false }}
	if fault := c.run(); fault.reason != "" {
		return errors.New(fault.reason)
	}
	return nil
}

// fileReporter returns adminhttp.Options.Files.
func (n *Node) fileReporter(cfg conf.Config) func() adminapi.Files {
	check := n.newStartCheck(cfg)
	return func() adminapi.Files {
		now := time.Now()
		var files adminapi.Files
		var looked sync.WaitGroup // the two waits for a hanging mount must not add up
		looked.Go(func() { files.Certificates = n.expiry.due(now) })
		files.StartFault = check.summary(now)
		looked.Wait()
		return files
	}
}

// summary says why a start would fail; empty if it would succeed. It logs the full reason.
func (c *startCheck) summary(now time.Time) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now.Sub(c.checked) < startCheckFor {
		return c.fault.summary
	}
	fault, err := stdx.DetachWithin(startCheckPatience, &c.reads, func() (startFault, error) { return c.run(), nil })
	if err != nil {
		fault = startFault{summary: "reading its files takes too long", reason: err.Error()}
	}
	if fault.summary != "" && (fault.summary != c.fault.summary || now.Sub(c.logged) >= startFaultEvery) {
		c.logged = now
		c.log.Error("this node could not start again with its present files", "reason", fault.reason)
	}
	c.fault, c.checked = fault, now
	return fault.summary
}

func (c *startCheck) run() startFault {
	cfg, err := c.settings()
	if err == nil {
		err = errors.Join(repository.OptionsOf(cfg, nil).CheckKeys(), CheckUsers(cfg))
	}
	if err == nil && cfg.UnixSocket != "" {
		_, err = os.Stat(filepath.Dir(cfg.UnixSocket))
	}
	if err == nil && c.hasPeers() {
		err = cfg.CheckPeers()
	}
	if err == nil && c.fitsRing != nil {
		err = c.fitsRing(cfg)
	}
	if err != nil {
		return startFault{summary: "its settings are unreadable or invalid", reason: err.Error()}
	}
	if _, _, err := clientTLS(cfg, slog.New(slog.DiscardHandler)); err != nil {
		return startFault{summary: "its certificate files for clients are unusable", reason: err.Error()}
	}
	if err := c.checkPeerTLS(cfg); err != nil {
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			return startFault{summary: "a certificate in peer-tls has expired, or is not valid yet", reason: err.Error()}
		}
		return startFault{summary: "its certificate files in peer-tls are unusable", reason: err.Error()}
	}
	if err := checkTierAccess(cfg); err != nil {
		return startFault{summary: "the credentials or the authority for its storage tier are unusable", reason: err.Error()}
	}
	return startFault{}
}

// checkPeerTLS also fails for a certificate with which a member would start, but which its peers would refuse.
func (c *startCheck) checkPeerTLS(cfg conf.Config) error {
	if c.self == nil {
		return nil
	}
	_, err := peerCredentials(cfg, c.self(), slog.New(slog.DiscardHandler), func(refusal error) error {
		if c.hasPeers() {
			return refusal
		}
		return nil
	})
	return err
}

// checkTierAccess reads the files that give access to a bucket. It sends no request.
func checkTierAccess(cfg conf.Config) error {
	if !strings.HasPrefix(cfg.TierLocation, "s3://") {
		return nil
	}
	_, err := location.Open(context.Background(), cfg.TierLocation, location.Options{S3: objectstore.TierOptionsOf(cfg, os.Environ())})
	return err
}
