package redisconf

import (
	"cmp"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

const (
	defaultPort = 6379
	loopback    = "127.0.0.1"
	everywhere  = "0.0.0.0" // Go listens on IPv6 too
)

// network translates the addresses and TLS. Redis has several addresses and a port for TLS; Rondo has one address for both.
func (t *translator) network() error {
	port, tlsPort, bind := t.last["port"], t.last["tls-port"], t.last["bind"]
	plain, err := portNumber(port, defaultPort)
	if err != nil {
		return err
	}
	secure, err := portNumber(tlsPort, 0)
	if err != nil {
		return err
	}
	host, dropped := chooseHost(bind)
	number := cmp.Or(plain, secure, defaultPort)
	if plain == 0 && secure == 0 {
		host, dropped = loopback, nil
	}
	address := net.JoinHostPort(host, strconv.Itoa(number))
	for _, e := range []*entry{bind, port, tlsPort} {
		t.set(e, "listen", address)
	}
	if t.config.Listen != address {
		return bind.errorf("bind: expected IP addresses or host names")
	}
	t.lowerPorts(host, number)
	switch {
	case slices.ContainsFunc(dropped, isRemote) || len(dropped) > 0 && isRemote(host):
		bind.remark(Manual, "Rondo listens on one address, so it does not listen on %s. To listen on all addresses, use the host %s.",
			Printable(strings.Join(dropped, " ")), everywhere)
	case len(dropped) > 0:
		bind.remark(Translated, "Rondo listens on one address, so it does not listen on %s.", strings.Join(dropped, " "))
	}
	switch {
	case plain == 0 && secure == 0:
		port.note(Manual, "Rondo always listens on TCP. It uses %s; change listen if you need another address.", address)
	case secure == 0:
		tlsPort.note(NotNeeded, tlsIsOff)
	case plain == 0:
		t.set(port, "tls.required", "yes")
	default:
		tlsPort.note(Manual, "Rondo serves TLS and plain connections on the same port. Point the TLS clients at port %d.", plain)
	}
	t.announce()
	t.unixSocket()
	return t.tls(secure != 0)
}

func (t *translator) unixSocket() {
	if e := t.last["unixsocket"]; e.value() != "" {
		t.set(e, "unixsocket", t.path(e))
		e.remark(Translated, "Rondo does not start while Redis uses this socket, or if it cannot write to the directory. "+
			"For the systemd service, use /run/rondo/rondo.sock.")
	}
}

func portNumber(e *entry, absent int) (int, error) {
	if e == nil {
		return absent, nil
	}
	n, err := strconv.ParseUint(e.value(), 10, 16)
	if err != nil {
		return 0, e.errorf("%s is %q; expected a number from 0 to 65535", e.Name, e.value())
	}
	return int(n), nil
}

// chooseHost picks the address of bind that most clients can reach. It returns the addresses that this one does not cover.
func chooseHost(bind *entry) (host string, dropped []string) {
	if bind == nil {
		return everywhere, nil
	}
	var required, optional []string
	for _, word := range strings.Fields(bind.value()) {
		if name, ok := strings.CutPrefix(word, "-"); ok { // Redis starts even if the machine lacks the address
			optional = append(optional, name)
		} else {
			required = append(required, name)
		}
	}
	all := slices.Concat(required, optional)
	if slices.ContainsFunc(all, func(h string) bool { return h == "*" || h == everywhere || h == "::*" || h == "::" }) {
		return everywhere, nil
	}
	if len(all) == 0 {
		return loopback, nil
	}
	host = all[max(slices.IndexFunc(all, isRemote), 0)]
	return host, slices.DeleteFunc(all, func(h string) bool { return h == host })
}

func isRemote(host string) bool {
	ip, err := netip.ParseAddr(host)
	return !strings.EqualFold(host, "localhost") && (err != nil || !ip.IsLoopback())
}

// lowerPorts puts the other four ports below the client port, if their usual places would be beyond 65535.
func (t *translator) lowerPorts(host string, port int) {
	if t.config.Validate() == nil {
		return
	}
	for i, name := range []string{"forward", "peer", "gossip", "admin"} {
		t.set(nil, name, net.JoinHostPort(host, strconv.Itoa(port-1000*(i+1))))
	}
}

// announce translates the address that cluster clients get.
func (t *translator) announce() {
	ip, name, port := t.last["cluster-announce-ip"], t.last["cluster-announce-hostname"], t.last["cluster-announce-port"]
	if !t.last["cluster-enabled"].is("yes") {
		return
	}
	host := ip
	if name.value() != "" && t.last["cluster-preferred-endpoint-type"].is("hostname") {
		host = name
	}
	if tlsPort := t.last["cluster-announce-tls-port"]; t.config.TLSRequired && !tlsPort.is("", "0") {
		port = tlsPort
	}
	switch {
	case host.value() == "" && !port.is("", "0"):
		port.note(Manual, "Set advertise to the host and port that cluster clients connect to.")
	case host.value() == "":
	case port.is("", "0"):
		t.set(host, "advertise", host.value())
	default:
		t.set(host, "advertise", net.JoinHostPort(host.value(), port.value()))
		t.set(port, "advertise", net.JoinHostPort(host.value(), port.value()))
	}
}

const tlsIsOff = "Redis serves no TLS to clients, because tls-port is not set."

func (t *translator) tls(on bool) error {
	cert, key, ca := t.last["tls.cert"], t.last["tls.key"], t.last["tls.client-ca"]
	auth := t.last["tls-auth-clients"]
	if !on {
		for _, e := range t.entries {
			if strings.HasPrefix(e.Name, "tls-") && e.outcome == "" {
				e.note(NotNeeded, tlsIsOff)
			}
		}
		return nil
	}
	if cert.value() == "" || key.value() == "" {
		return t.last["tls-port"].errorf("tls-port needs tls-cert-file and tls-key-file")
	}
	t.set(cert, "tls.cert", t.path(cert))
	t.set(key, "tls.key", t.path(key))
	key.remark(Translated, "Let Rondo's user read the file.")
	switch {
	case auth.is("no", "optional"):
		auth.note(Translated, "Clients need no certificate, because tls.client-ca is not set.")
		if ca.value() != "" {
			t.set(ca, "tls.intermediates", t.path(ca))
			ca.remark(Translated, "It only completes the server's chain, because clients need no certificate.")
		}
	case ca.value() == "":
		cmp.Or(auth, t.last["tls-port"]).note(Manual, "Redis requires certificates from clients. Rondo does so only after you set tls.client-ca.")
	default:
		t.set(ca, "tls.client-ca", t.path(ca))
		auth.note(Translated, "Clients need a certificate, because tls.client-ca is set.")
	}
	return nil
}

// path returns the file that a directive names. Redis opens it in dir, which is not Rondo's working directory.
func (t *translator) path(e *entry) string {
	if filepath.IsAbs(e.value()) {
		return e.value()
	}
	return filepath.Join(t.last["dir"].value(), e.value())
}
