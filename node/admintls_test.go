package node

import (
	"bufio"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/test/testcert"
)

// securePorts binds the ports of a node with TLS. Its clients need certificates if mutual is set.
func securePorts(t *testing.T, required, mutual bool) (listeners, *tls.Config) {
	t.Helper()
	cert, key, pool := testcert.SelfSigned(t)
	cfg := conf.Config{ClusterCommands: true, Listen: "127.0.0.1:0", Forward: conf.Off, Admin: "127.0.0.1:0", TLSCert: cert, TLSKey: key, TLSAdminRequired: required}
	if mutual {
		cfg.TLSClientCA = cert
	}
	ln, err := listen(t.Context(), realHost{}, cfg)
	if err == nil {
		_, err = ln.secure(cfg, slog.New(slog.DiscardHandler))
	}
	t.Cleanup(ln.Close)
	if err != nil {
		t.Fatal(err)
	}
	return ln, &tls.Config{RootCAs: pool, ServerName: "localhost"}
}

func respond(ln listeners) *startupResponder {
	return openStartup(ln, "Starting", codeLoading, func(mux *http.ServeMux) {
		mux.HandleFunc("/page", func(w http.ResponseWriter, r *http.Request) { _, _ = fmt.Fprint(w, "tls ", r.TLS != nil) })
	})
}

// fetch returns the status, the location and the body of a reply.
func fetch(t *testing.T, trust *tls.Config, url, accept string) string {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Accept", accept)
	res, err := (&http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	body, err := io.ReadAll(res.Body)
	if err := errors.Join(err, res.Body.Close()); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%d %s%s", res.StatusCode, res.Header.Get("Location"), body)
}

func TestAdminPortSpeaksBoth(t *testing.T) {
	for _, required := range []bool{false, true} {
		ln, trust := securePorts(t, required, true)
		plain, secure := "http://"+addr(ln.admin), "https://"+addr(ln.admin)
		cases := []struct{ url, accept, want string }{
			{secure + "/page", "", "200 tls true"}, {plain + "/healthz", "text/html", "200 ok"}, {plain + "/readyz", "", "503 starting"},
			{plain + "/page", "*/*", "200 tls false"}, {plain + "/page?a=b", "text/html,*/*", "200 tls false"},
		}
		if required {
			cases[3].want, cases[4].want = "426 this admin port requires TLS", "307 "+secure+"/page?a=b"
		}
		for range 2 { // the port passes from one responder to the next
			responder := respond(ln)
			for _, c := range cases {
				if got := fetch(t, trust, c.url, c.accept); !strings.HasPrefix(got, c.want) {
					t.Errorf("required %t, %s: %q, want %q", required, c.url, got, c.want)
				}
			}
			if err := responder.close(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestStartupAnswersClientsWithTLS(t *testing.T) {
	ln, trust := securePorts(t, false, false)
	responder := respond(ln)
	defer func() { _ = responder.close() }()
	c, err := tls.Dial("tcp", addr(ln.clients), trust)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	_, _ = io.WriteString(c, "PING\r\n") // the read shows a failure
	if line, err := bufio.NewReader(c).ReadString('\n'); !strings.HasPrefix(line, "-CLUSTERDOWN Starting") {
		t.Errorf("%q, %v", line, err)
	}
}

func TestSlowClientsDoNotBlockTheAdminPort(t *testing.T) {
	ln, trust := securePorts(t, false, false)
	responder := respond(ln)
	defer func() { _ = responder.close() }()
	slow := make([]net.Conn, maxSniffing)
	for i := range slow {
		c, err := net.Dial("tcp", addr(ln.admin))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		if slow[i] = c; i%2 == 1 { // half of them stop within the handshake
			_, _ = c.Write([]byte{handshakeByte})
		}
	}
	if got := fetch(t, trust, "https://"+addr(ln.admin)+"/page", ""); got != "200 tls true" {
		t.Error(got)
	}
	// The oldest connection has made room. The next one is still open, so no connection has had to time out.
	if _, err := slow[0].Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the oldest connection: %v", err)
	}
	_ = slow[1].SetReadDeadline(time.Now().Add(50 * time.Millisecond))
	if _, err := slow[1].Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the second connection: %v", err)
	}
}
