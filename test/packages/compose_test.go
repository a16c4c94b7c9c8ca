//go:build blackbox

package packages

import (
	"cmp"
	"encoding/json"
	"slices"
	"syscall"
	"testing"
)

// service has the fields of a compose file that the test obeys.
type service struct {
	Entrypoint, Command []string
	User                string
	Environment         map[string]string
	Healthcheck         struct{ Test []string }
	Volumes             []struct {
		Source, Target string
		ReadOnly       bool `json:"read_only"`
	}
}

// compose does the work of "docker compose up".
type compose struct {
	*engine
	services map[string]service
	volumes  map[string]string // directories, by name
}

func TestCompose(t *testing.T) {
	needFullRun(t, "docker-compose")
	var file struct{ Services map[string]service }
	config := run(t, "env", "RONDO_REQUIREPASS=secret", "docker-compose", "--file", checkout("deploy/container/compose.yaml"), "config", "--format", "json")
	must(t, json.Unmarshal([]byte(config), &file))
	c := compose{engine: newEngine(t), services: file.Services, volumes: map[string]string{}}

	nodes := c.up(11, 12, 13)
	founders := nodes[0].members(t)
	if len(founders) != 3 {
		t.Fatalf("the members are %v", founders)
	}
	run(t, c.redis(writeKeys, "-h", nodes[0].ip, "-p", "7379", "-a", "secret")...)
	// Docker gives out the same addresses again, in the order in which the containers start.
	for _, addresses := range [][]int{{21, 22, 23}, {22, 23, 21}} {
		for _, node := range nodes {
			if status := node.stop(syscall.SIGTERM); status != 0 {
				t.Errorf("%s exited with status %d", node.name, status)
			}
			node.unplug()
			c.publish(node.name, "")
		}
		nodes = c.up(addresses...)
		for _, node := range nodes {
			if now := node.members(t); !slices.Equal(now, founders) {
				t.Fatalf("%s knows the members %v, and knew %v", node.name, now, founders)
			}
		}
		run(t, c.redis(checkKeys, "-c", "-h", "rondo2", "-a", "secret")...)
	}
}

// up runs the service certs, starts the nodes, and waits for their health checks.
func (c compose) up(addresses ...int) (nodes []*container) {
	certs := c.create("certs", address(9))
	<-certs.exited
	if status := certs.stop(syscall.SIGTERM); status != 0 {
		c.t.Fatalf("certs exited with status %d", status)
	}
	certs.unplug()
	for i, name := range []string{"rondo1", "rondo2", "rondo3"} {
		nodes = append(nodes, c.create(name, address(addresses[i])))
	}
	for _, node := range nodes {
		eventually(c.t, node.exec(c.services[node.name].Healthcheck.Test[1:]...)...)
	}
	return nodes
}

func (c compose) create(name, ip string) *container {
	s := c.services[name]
	if s.Entrypoint == nil {
		s.Entrypoint = c.image.entrypoint
	}
	created := &container{name: name, ip: ip, user: cmp.Or(s.User, c.image.user), argv: slices.Concat(s.Entrypoint, s.Command)}
	for variable, value := range s.Environment {
		created.env = append(created.env, variable+"="+value)
	}
	for _, v := range s.Volumes {
		if c.volumes[v.Source] == "" { // a new volume is a copy of the image's directory, with its owner
			c.volumes[v.Source] = c.t.TempDir() + "/volume"
			run(c.t, "cp", "--archive", c.image.root+v.Target, c.volumes[v.Source])
		}
		created.mounts = append(created.mounts, mount{c.volumes[v.Source], v.Target, v.ReadOnly})
	}
	c.publish(name, ip)
	return c.start(created)
}
