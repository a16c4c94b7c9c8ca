//go:build blackbox

package packages

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

// engine runs containers on a bridge. It stands in for Docker.
type engine struct {
	t       *testing.T
	image   image
	hosts   string            // a file that all containers have as /etc/hosts, in place of DNS
	records map[string]string // its addresses, by name
	started int
}

// image is the last stage of the Dockerfile. Its base is made of this machine's BusyBox, curl and redis-cli, whose like Alpine has.
type image struct {
	root, user string
	env        []string
	entrypoint []string
	command    []string
	workDir    string
}

const gateway = "10.88.0.1"

func address(n int) string { return fmt.Sprint("10.88.0.", n) }

func newEngine(t *testing.T) *engine {
	needFullRun(t, "busybox", "curl", "nsenter", "redis-cli", "setpriv")
	run(t, "sh", "-ec", "ip link add containers address 02:00:00:00:00:01 type bridge; ip address add "+gateway+"/24 dev containers; ip link set containers up")
	t.Cleanup(func() { run(t, "ip", "link", "delete", "containers") })
	e := &engine{t: t, image: newImage(t), hosts: t.TempDir() + "/hosts", records: map[string]string{}}
	e.publish("localhost", "127.0.0.1")
	return e
}

func newImage(t *testing.T) image {
	_, stage, _ := strings.Cut(read(t, checkout("deploy/container/Dockerfile")), "\nFROM alpine")
	line := func(start string) string {
		m := regexp.MustCompile(`(?m)^` + start + ` (.*)$`).FindStringSubmatch(stage)
		if m == nil {
			t.Fatalf("the Dockerfile has no line %s", start)
		}
		return m[1]
	}
	im := image{root: t.TempDir(), user: line("USER"), env: append(strings.Fields(line("ENV")), "PATH=/usr/sbin:/usr/bin:/sbin:/bin")}
	must(t, json.Unmarshal([]byte(line("ENTRYPOINT")), &im.entrypoint))
	must(t, json.Unmarshal([]byte(line("CMD")), &im.command))
	im.workDir = line("WORKDIR")
	layout := regexp.MustCompile(`(?m)^RUN (install (.*\\\n)*.*)`).FindStringSubmatch(stage)
	if layout == nil {
		t.Fatal("the Dockerfile has no line RUN install")
	}
	binary := os.Getenv(binaryVariable)
	if binary == "" {
		binary = unpack(t, runtime.GOARCH) + "/bin/rondo"
	}
	run(t, "sh", "-ec", `cd "$1"; chmod 755 .; mkdir -p bin dev etc proc usr/bin; touch dev/null etc/hosts
for program in $(command -v busybox) $(command -v curl) $(command -v redis-cli) $(command -v install) $(command -v setpriv); do
	cp $program bin
	for library in $(ldd $program | grep -o '/[^ ]*'); do cp --parents $library .; done
done
for applet in $(busybox --list); do [ -e bin/$applet ] || ln -s busybox bin/$applet; done
cp "$2" usr/bin/rondo
cp "$3" usr/bin
mv bin/redis-cli usr/bin/valkey-cli
chroot . /bin/env PATH=/bin sh -ec "$4"`,
		"sh", im.root, binary, checkout("deploy/container/docker-entrypoint.sh"), layout[1])
	return im
}

// publish makes a name resolve to an address, or to nothing.
func (e *engine) publish(name, ip string) {
	e.records[name] = ip
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(e.records)) {
		if e.records[name] != "" {
			fmt.Fprintln(&text, e.records[name], name)
		}
	}
	write(e.t, e.hosts, text.String())
}

type mount struct {
	source, target string
	readOnly       bool
}

// container has its own network, processes and mounts, and the image as its read-only root.
type container struct {
	name, ip, user string
	argv, env      []string
	mounts         []mount

	*daemon
	unplug func()
}

func (e *engine) start(c *container) *container {
	e.started++
	network := fmt.Sprint("c", e.started)
	// The hardware address follows from the IP address, so that no container has a stale ARP entry.
	run(e.t, "sh", "-ec", `ip netns add $1; ip link add $1 type veth peer name eth0 address $(printf 02:00:00:00:00:%02x ${2##*.}) netns $1
ip link set $1 master containers up; ip -n $1 address add $2/24 dev eth0; ip -n $1 link set eth0 up; ip -n $1 link set lo up`, "sh", network, c.ip)
	plugged := true
	c.unplug = func() {
		if plugged {
			run(e.t, "sh", "-ec", "ip link delete $1; ip netns delete $1", "sh", network)
		}
		plugged = false
	}
	e.t.Cleanup(c.unplug)

	root := e.image.root
	script := fmt.Sprintf("mount --bind -o ro %[1]s %[1]s; mount -t proc none %[1]s/proc; mount --bind /dev/null %[1]s/dev/null; mount --bind %[2]s %[1]s/etc/hosts\n", root, e.hosts)
	for _, m := range c.mounts {
		must(e.t, os.MkdirAll(root+m.target, 0o755))
		script += fmt.Sprintf("mount --bind -o %s %s %s\n", map[bool]string{true: "ro", false: "rw"}[m.readOnly], m.source, root+m.target)
	}
	c.env = slices.Concat(e.image.env, c.env)
	cmd := exec.Command("nsenter", slices.Concat([]string{"--net=/run/netns/" + network, "sh", "-ec", script + `exec env -i "$@"`, "sh"},
		c.env, []string{"chroot", "--userspec=" + c.user, root, "sh", "-c", `cd "$0" && exec "$@"`, e.image.workDir}, c.argv)...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWPID}
	c.daemon = background(e.t, c.name+" at "+c.ip, cmd)
	return c
}

// exec returns the arguments that run a command in the container.
func (c *container) exec(argv ...string) []string {
	user, group, _ := strings.Cut(c.user, ":")
	return slices.Concat([]string{"nsenter", "--target", strconv.Itoa(c.cmd.Process.Pid), "--mount", "--pid", "--net", "--root", "--wd",
		"--setuid", user, "--setgid", group, "/bin/env", "-i"}, c.env, argv)
}

// admin returns the arguments that run rondo admin in the container.
func (c *container) admin(args ...string) []string {
	return c.exec(slices.Concat([]string{"rondo", "admin"}, args)...)
}

// redis returns the arguments of a client outside the containers that resolves their names.
func (e *engine) redis(script string, flags ...string) []string {
	return append([]string{"unshare", "--mount", "bash", "-eo", "pipefail", "-c",
		`mount --bind "$0" /etc/hosts; flags=("$@"); cli() { redis-cli --no-auth-warning "${flags[@]}"; }; ` + script, e.hosts}, flags...)
}

// These scripts for engine.redis write keys of all partitions, and check them.
const (
	writeKeys = `test "$(seq 3000 | sed 's/.*/SET key& value&/' | cli | grep -cx OK)" = 3000`
	checkKeys = `diff <(seq 3000 | sed 's/^/GET key/' | cli | grep -v '^-> Redirected') <(seq 3000 | sed 's/^/value/') | head`
)

// members waits until the container's node finds the ring healthy, and returns the ids of its members.
func (c *container) members(t *testing.T) (ids []string) {
	t.Helper()
	eventually(t, c.admin("ring", "wait", "--healthy", "--timeout", "10s")...)
	var ring struct{ Members []struct{ ID string } }
	must(t, json.Unmarshal([]byte(run(t, c.admin("ring", "status", "--json")...)), &ring))
	for _, m := range ring.Members {
		ids = append(ids, m.ID)
	}
	return ids
}
