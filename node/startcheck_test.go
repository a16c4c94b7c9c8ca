package node

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/conf"
)

func TestStartCheckReadsThePresentFiles(t *testing.T) {
	dir := issueWithOpenSSL(t, `
secret good "$ec" $node
secret mixed "$ec" $node; cp good/tls.key mixed
secret id "$ec" subjectAltName=URI:rondo://node/0000000000000001; cp leaf.crt id/tls.crt
`)
	file := filepath.Join(dir, "rondo.yml")
	const bucket = "tier: {location: 's3://bucket/p', local-bytes: 1gb}\nbackup: {access-key: a, secret-key: b, ca: DIR/"
	for _, c := range []struct {
		settings, want string
		later          time.Duration
	}{
		{settings: "peer-tls: DIR/good\ntls: {cert: DIR/good/tls.crt, key: DIR/good/tls.key}"},
		{settings: "peer-tls: DIR/good", later: 101 * 24 * time.Hour, want: "has expired"},
		{settings: "peer-tls: DIR/mixed", want: "in peer-tls are unusable"},
		{settings: "peer-tls: DIR/id", want: "in peer-tls are unusable"},
		{settings: "tls: {cert: DIR/good/tls.crt, key: DIR/gone.key}", want: "for clients"},
		{settings: "requirepas: secret", want: "settings"},
		{settings: "users: [{name: a, rules: 'secret'}]", want: "settings"},
		{settings: "backup.public-keys: [age1secret]", want: "settings"},
		{settings: "listen: 192.0.2.1:6379", want: "settings"},
		{settings: bucket + "root.crt}"},
		{settings: bucket + "gone.crt}", want: "storage tier"},
	} {
		if err := os.WriteFile(file, []byte(strings.ReplaceAll(c.settings, "DIR", dir)), 0o600); err != nil {
			t.Fatal(err)
		}
		at := time.Now().Add(c.later)
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(at))
			var log bytes.Buffer
			loads := 0
			check := startCheck{
				log: slog.New(slog.NewTextHandler(&log, nil)),
				settings: func() (conf.Config, error) {
					loads++
					l, err := conf.Load(nil, file, nil)
					return l.Config, err
				},
				self:     func() peer.Peer { return peer.Peer{ID: 1, Addr: "a.example:1"} },
				hasPeers: func() bool { return true },
			}
			for _, pause := range []time.Duration{0, 0, startCheckFor} {
				time.Sleep(pause)
				got := check.summary(time.Now())
				if (got == "") != (c.want == "") || !strings.Contains(got, c.want) || strings.Contains(got, "secret") || strings.Contains(got, dir) {
					t.Errorf("%s: %q\n%s", c.settings, got, &log)
				}
			}
			if loads != 2 || strings.Count(log.String(), "could not start again") != min(len(c.want), 1) {
				t.Errorf("%s: %d loads\n%s", c.settings, loads, &log)
			}
		})
	}
}

func TestStartCheckDoesNotWaitForAHangingMount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mounted := make(chan struct{})
		check := startCheck{log: slog.New(slog.DiscardHandler), hasPeers: func() bool { return false }}
		check.settings = func() (conf.Config, error) {
			<-mounted
			return conf.Default(), nil
		}
		began := time.Now()
		if got := check.summary(began); !strings.Contains(got, "too long") || time.Since(began) >= time.Second {
			t.Errorf("%q after %v", got, time.Since(began))
		}
		close(mounted)
		time.Sleep(startCheckFor)
		if got := check.summary(time.Now()); got != "" {
			t.Error(got)
		}
	})
}

func TestDueCertificates(t *testing.T) {
	dir := issueWithOpenSSL(t, `secret good "$ec" $node`)
	log := slog.New(slog.DiscardHandler)
	c, err := peerTLS(conf.Config{PeerTLS: filepath.Join(dir, "good")}, peer.Peer{ID: 1, Addr: "a.example:1"}, log)
	if err != nil {
		t.Fatal(err)
	}
	w := newExpiryWatch(log)
	w.add("peer", c)
	for days, want := range map[int]string{1: "", 90: "peer-tls", 290: "peer-tls expired,ca.crt of peer-tls", 310: "peer-tls expired"} {
		var got []string
		for _, due := range w.due(time.Now().AddDate(0, 0, days)) {
			got = append(got, due.Setting+map[bool]string{true: " expired"}[due.Expired])
		}
		if strings.Join(got, ",") != want {
			t.Errorf("after %d days: %q", days, got)
		}
	}
}
