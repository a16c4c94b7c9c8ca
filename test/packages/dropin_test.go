//go:build blackbox

package packages

import (
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const readyLine = "* Ready to accept connections"

// volume returns a new volume: a copy of the image's directory, with its owner.
func (e *engine) volume(target string) mount {
	source := e.t.TempDir() + "/volume"
	run(e.t, "cp", "--archive", e.image.root+target, source)
	return mount{source: source, target: target}
}

// redisVolume returns a volume in which a real Redis has stored the key "from", with the owner and modes of Redis's image.
func (e *engine) redisVolume(flags ...string) mount {
	v := e.volume("/data")
	socket := e.t.TempDir() + "/s"
	redis := background(e.t, "Redis", exec.Command(harness.Tool(e.t, "redis-server"), append([]string{"--port", "0", "--unixsocket", socket, "--dir", v.source}, flags...)...))
	eventually(e.t, "redis-cli", "-e", "-s", socket, "SET", "from", "redis")
	redis.stop(syscall.SIGTERM)
	run(e.t, "sh", "-ec", `chown -R 999:999 "$0"; chmod -R go= "$0"; chmod 1777 "$0"`, v.source)
	return v
}

// dockerRun starts a container whose argv is its command, as docker run does.
func (e *engine) dockerRun(c container) *container {
	if c.argv == nil {
		c.argv = e.image.command
	}
	if c.user == "" {
		c.user = e.image.user
	}
	if !slices.ContainsFunc(c.mounts, func(m mount) bool { return m.target == "/data" }) {
		c.mounts = append(c.mounts, e.volume("/data"))
	}
	c.name, c.ip = strings.Join(c.argv, " "), address(10+e.started)
	c.argv = slices.Concat(e.image.entrypoint, c.argv)
	return e.start(&c)
}

// awaitLog returns when the container's output has a text, and fails if the container ends without it.
func (c *container) awaitLog(t *testing.T, text string) *container {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.After(happenWithin); !strings.Contains(read(t, c.log), text); {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("%s does not print %q", c.name, text)
		case <-c.exited:
			if !strings.Contains(read(t, c.log), text) {
				t.Fatalf("%s has ended without printing %q", c.name, text)
			}
		}
	}
	return c
}

// answers checks the reply to a client in another network namespace.
func (c *container) answers(t *testing.T, want string, args ...string) {
	t.Helper()
	out, err := try(append([]string{"redis-cli", "--no-auth-warning", "-h", c.ip}, args...)...)
	if !strings.Contains(out, want) {
		t.Errorf("%s answers %q with %q, %v; want %q", c.name, args, out, err, want)
	}
}

func (c *container) runsAs(t *testing.T, uid string) {
	t.Helper()
	if status := run(t, c.exec("cat", "/proc/1/status")...); !strings.Contains(status, "Uid:"+strings.Repeat("\t"+uid, 4)) {
		t.Errorf("%s does not run as user %s:\n%s", c.name, uid, status)
	}
}

func (c *container) fails(t *testing.T, cause string) {
	t.Helper()
	<-c.awaitLog(t, cause).exited
	if status := c.stop(syscall.SIGTERM); status != 1 || strings.Contains(read(t, c.log), readyLine) {
		t.Errorf("%s has served, or has exited with status %d", c.name, status)
	}
}

// The commands and health checks are those that these projects use with Redis's or Valkey's image.
func TestImageTakesTheCommandsOfRedisImage(t *testing.T) {
	e := newEngine(t)
	const ping = "redis-cli ping"
	words := strings.Fields
	for _, use := range []struct {
		by       string
		command  []string
		password string
		health   string
		bind     bool // the volume is a directory that Docker has made for root
	}{
		{by: "Testcontainers for Java, Go and Python; Paperless, Outline, Nextcloud", health: ping},
		{by: "Testcontainers for Node", command: []string{"redis-server", "--requirepass pw", "--save 1 1 ", "--appendonly yes"}, password: "pw", bind: true},
		{by: "Testcontainers for Java, with events", command: words("redis-server /data/redis.conf")},
		{by: "Testcontainers for Python", command: words("redis-server --requirepass pw"), password: "pw", health: "redis-cli -a pw ping"},
		{by: "Mastodon", health: ping, bind: true},
		{by: "Immich", command: words("valkey-server"), health: ping + " || exit 1"},
		{by: "NetBox", command: words("redis-server --appendonly yes")},
		{by: "SearXNG", command: []string{"redis-server", "--save", "", "--appendonly", "no"}},
		{by: "Langfuse", command: words("--requirepass pw --maxmemory-policy noeviction"), password: "pw"},
		{by: "Chatwoot", command: []string{"sh", "-c", `redis-server --requirepass "$REDIS_PASSWORD"`}, password: "pw"},
		{by: "Twenty", command: words("--maxmemory-policy noeviction")},
		{by: "authentik", command: words("--save 60 1 --loglevel warning"), health: ping + " | grep PONG"},
	} {
		t.Log(use.by)
		data := e.volume("/data")
		write(t, data.source+"/redis.conf", "notify-keyspace-events KEA\n")
		run(t, "chmod", "644", data.source+"/redis.conf")
		if use.bind {
			run(t, "sh", "-ec", `chown 0:0 "$0"; chmod 755 "$0"`, data.source)
		}
		c := e.dockerRun(container{argv: use.command, env: []string{"REDIS_PASSWORD=pw"}, mounts: []mount{data}}).awaitLog(t, readyLine)
		if use.health != "" && !strings.Contains(run(t, c.exec("sh", "-c", use.health)...), "PONG") {
			t.Errorf("%s is not healthy", c.name)
		}
		var login []string
		if use.password != "" {
			c.answers(t, "NOAUTH", "PING")
			login = []string{"-a", use.password}
		}
		c.answers(t, "OK", append(login, "MSET", "a", "1", "b", "2")...)
		c.answers(t, "redis_mode:standalone", append(login, "INFO", "server")...)
		if owner := run(t, "stat", "-c", "%u", data.source+"/rondo-data/RONDO"); strings.TrimSpace(owner) != "999" {
			t.Errorf("the data of %s belongs to user %s", c.name, owner)
		}
		c.stop(syscall.SIGKILL)
	}
}

// The flags are those of Testcontainers for Go.
func TestImageServesRedisTLSPort(t *testing.T) {
	e := newEngine(t)
	harness.Tool(t, "openssl")
	dir := t.TempDir()
	run(t, "sh", "-ec", `cd "$0"; openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout key -out crt; chmod -R a+rX .`, dir)
	flags := strings.Fields("--tls-port 6380 --tls-cert-file /tls/crt --tls-key-file /tls/key --tls-ca-cert-file /tls/crt --tls-auth-clients yes")
	c := e.dockerRun(container{argv: flags, mounts: []mount{{dir, "/tls", true}}}).awaitLog(t, readyLine)
	c.answers(t, "PONG", "PING")
	c.answers(t, "PONG", "-p", "6380", "--tls", "--cacert", dir+"/crt", "--cert", dir+"/crt", "--key", dir+"/key", "PING")
}

func TestImageOpensOnlyRedisPort(t *testing.T) {
	e := newEngine(t)
	c := e.dockerRun(container{}).awaitLog(t, readyLine)
	c.answers(t, "PONG", "PING")
	c.answers(t, "DENIED", "-p", "7379", "PING")
	c.runsAs(t, "999")
	if reply := run(t, "curl", "-sS", "--noproxy", "*", "-H", "Rondo-Console: -", "http://"+c.ip+":18379/console/api/activity"); !strings.Contains(reply, "protected mode") {
		t.Errorf("the console answers %q", reply)
	}
	c.answers(t, "OK", "CONFIG", "SET", "protected-mode", "yes")
	c.answers(t, "DENIED", "PING")
	elsewhere := e.volume("/data")
	elsewhere.target = "/srv"
	for _, protected := range []container{
		{argv: []string{"--protected-mode", "yes"}},
		{argv: []string{"--dir", "/srv"}, mounts: []mount{elsewhere}},
		{env: []string{"RONDO_PROTECTED_MODE=yes"}},
		{env: []string{"RONDO_DIR=/data/mine"}},
		{mounts: []mount{e.volume("/var/lib/rondo")}},
	} {
		c := e.dockerRun(protected).awaitLog(t, readyLine)
		c.answers(t, "DENIED", "PING")
		c.stop(syscall.SIGKILL)
	}

	// A node that becomes part of a cluster is protected again.
	first := e.dockerRun(container{env: []string{"RONDO_INSECURE=yes"}}).awaitLog(t, readyLine)
	first.answers(t, "PONG", "PING")
	second := e.dockerRun(container{env: []string{"RONDO_INSECURE=yes", "RONDO_JOIN=" + first.ip + ":17379"}}).awaitLog(t, readyLine)
	second.answers(t, "DENIED", "PING")
	eventually(t, "sh", "-c", "redis-cli -h "+first.ip+" PING 2>&1 | grep DENIED")
}

func TestImageKeepsRondoVolume(t *testing.T) {
	e := newEngine(t)
	mounts, env := []mount{e.volume("/var/lib/rondo")}, []string{"RONDO_REQUIREPASS=pw"}
	c := e.dockerRun(container{argv: []string{"server"}, mounts: mounts, env: env}).awaitLog(t, "is ready")
	c.answers(t, "OK", "-a", "pw", "SET", "k", "kept")
	c.runsAs(t, "10001")
	c.stop(syscall.SIGTERM)
	for _, argv := range [][]string{nil, {"redis-server", "--appendonly", "yes"}} {
		c = e.dockerRun(container{argv: argv, mounts: mounts, env: env}).awaitLog(t, readyLine)
		c.answers(t, "kept", "-a", "pw", "GET", "k")
		c.runsAs(t, "10001")
		run(t, c.admin("ring", "status")...)
		c.stop(syscall.SIGTERM)
	}
	e.dockerRun(container{user: "999:999", mounts: mounts}).fails(t, "permission denied")
}

// SearXNG's Compose file keeps only the first three capabilities.
func TestImageWithFewCapabilities(t *testing.T) {
	e := newEngine(t)
	for _, kept := range []string{",+setuid,+setgid,+dac_override", ",+dac_override"} {
		e.image.entrypoint = []string{"/bin/setpriv", "--bounding-set=-all" + kept, "--inh-caps=-all", "docker-entrypoint.sh"}
		for _, data := range []mount{e.volume("/data"), e.redisVolume()} {
			for range 2 {
				c := e.dockerRun(container{mounts: []mount{data}}).awaitLog(t, readyLine)
				c.answers(t, "OK", "SET", "k", "v")
				c.stop(syscall.SIGTERM)
			}
		}
	}
	e.image.entrypoint = []string{"/bin/setpriv", "--bounding-set=-all", "--inh-caps=-all", "docker-entrypoint.sh"}
	e.dockerRun(container{mounts: []mount{e.redisVolume()}}).fails(t, "permission denied")
}

func TestImageImportsRedisVolume(t *testing.T) {
	e := newEngine(t)
	for _, flags := range [][]string{nil, {"--appendonly", "yes"}} {
		data := e.redisVolume(flags...)
		files := []string{"sh", "-ec", `cd "$0"; find . -name 'rondo-data*' -prune -o -type f -printf '%p %U %m %T@ ' -exec cksum {} ';' | sort`, data.source}
		before := run(t, files...)
		e.dockerRun(container{argv: flags, user: "10001:10001", mounts: []mount{data}}).fails(t, "permission denied")
		readOnly := mount{data.source, data.target, true}
		e.dockerRun(container{argv: flags, mounts: []mount{readOnly}}).fails(t, "read-only file system")

		c := e.dockerRun(container{argv: flags, mounts: []mount{data}}).awaitLog(t, readyLine)
		c.runsAs(t, "999")
		c.answers(t, "redis", "SET", "from", "rondo", "GET")
		c.stop(syscall.SIGTERM)
		c = e.dockerRun(container{argv: append(flags, "--requirepass", "pw"), mounts: []mount{data}}).awaitLog(t, readyLine)
		c.answers(t, "NOAUTH", "PING")
		c.answers(t, "rondo", "-a", "pw", "GET", "from")
		c.stop(syscall.SIGTERM)
		if after := run(t, files...); after != before {
			t.Errorf("Redis's files were\n%s\nand are\n%s", before, after)
		}
		e.dockerRun(container{mounts: []mount{data, e.volume("/var/lib/rondo")}}).fails(t, "has the data of an earlier start")
	}
}
