//go:build blackbox

package packages

import (
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

const (
	cli        = "redis-cli --no-auth-warning -a secret "
	mainPID    = "systemctl show --value --property MainPID rondo"
	nodeServes = cli + "ping | grep PONG"
)

// manager has the commands of a package manager.
type manager struct{ version, install, upgrade, remove string }

func TestDeb(t *testing.T) {
	m := boot(t)
	now := "/dist/now/*_" + runtime.GOARCH + ".deb"
	m.lifeOfPackage(manager{
		version: "dpkg-query --show --showformat '${Version}' rondo",
		install: "apt-get install -y " + now, upgrade: "apt-get install -y /dist/next/*.deb", remove: "apt-get remove -y rondo",
	})
	m.expect("cat /etc/rondo/rondo.yml", "maxclients")
	m.expect("apt-get purge -y rondo", "was not deleted")
	m.sh("test ! -e /etc/rondo; test ! -e /etc/default/rondo")

	// The data outlives even the purge.
	m.sh("apt-get install -y /dist/next/*.deb; systemctl start rondo")
	m.await("redis-cli get key | grep value")
}

// Debian's rpm does not know what dpkg has installed, so it cannot check dependencies.
func TestRPM(t *testing.T) {
	m := boot(t)
	arch := map[string]string{"amd64": "x86_64", "arm64": "aarch64"}[runtime.GOARCH]
	m.lifeOfPackage(manager{
		version: "rpm --query --queryformat '%{VERSION}' rondo",
		install: "rpm --install --nodeps /dist/now/*." + arch + ".rpm", upgrade: "rpm --upgrade --nodeps /dist/next/*.rpm", remove: "rpm --erase rondo",
	})
	m.expect("cat /etc/rondo/rondo.yml.rpmsave", "maxclients")
	m.sh("rpm --install --nodeps /dist/next/*.rpm; systemctl start rondo")
	m.await("redis-cli get key | grep value")
}

func (m *machine) lifeOfPackage(p manager) {
	m.expect(p.install, "not started")
	m.expect("systemctl show --property ActiveState rondo", "=inactive")
	m.expect("systemctl is-enabled rondo || true", "disabled")
	m.expect("stat -c '%n %U %a' /etc/rondo /etc/rondo/rondo.yml /etc/default/rondo /var/lib/rondo; ls -A /var/lib/rondo; echo end",
		"/etc/rondo rondo 750\n/etc/rondo/rondo.yml rondo 640\n/etc/default/rondo root 600\n/var/lib/rondo rondo 700\nend")
	first := m.sh(p.version)
	m.expect("rondo --version", "rondo "+first+" ")
	m.expect("zcat /usr/share/man/man1/rondo-admin-ring-status.1.gz", ".SH OPTIONS")
	m.sh(". /usr/share/bash-completion/completions/rondo; complete -p rondo")
	m.sh("ls /usr/share/zsh/*/_rondo /usr/share/fish/vendor_completions.d/rondo.fish /usr/share/rondo/monitoring/{alerts.yml,dashboard.json}")
	m.sh("grep -q cockroachdb/pebble /usr/share/*/rondo/THIRD-PARTY-LICENSES")

	// With a wildcard address, the node has to ask netlink for the machine's addresses.
	m.sh(`echo RONDO_REQUIREPASS=secret >>/etc/default/rondo; echo 'log.file: /var/log/rondo/rondo.log' >>/etc/rondo/rondo.yml
sed -i 's/^listen: .*/listen: 0.0.0.0:6379\nadvertise: 127.0.0.1/' /etc/rondo/rondo.yml; systemctl enable --now rondo`)
	m.await(nodeServes)
	m.expect("redis-cli get key", "NOAUTH")
	m.expect(cli+"set key value", "OK")
	m.expect(cli+"config set maxclients 777; "+cli+"config rewrite", "OK\nOK")
	m.sh("mv /var/log/rondo/rondo.log{,.1}; systemctl reload rondo")
	m.await("test -e /var/log/rondo/rondo.log")

	pid := m.sh(mainPID)
	m.expect(p.upgrade, "Restart one node at a time")
	if now := m.sh(mainPID); now != pid {
		m.t.Fatalf("the upgrade replaced process %s with %s", pid, now)
	}
	m.expect("rondo --version", "rondo "+nextVersion+" ")
	m.expect(cli+"info", "rondo_version:"+first)
	m.sh("systemctl is-enabled rondo; systemctl restart rondo; rondo admin ring wait --healthy --config /etc/rondo/rondo.yml")
	m.expect(cli+"info", "rondo_version:"+nextVersion)
	m.expect(cli+"get key; "+cli+"config get maxclients", "value\nmaxclients\n777")

	m.expect(p.remove, "was not deleted")
	m.expect("systemctl show --property ActiveState rondo", "=inactive")
	m.expect("tail -n 1 /var/log/rondo/rondo.log", "msg=stopped")
	m.sh("test ! -e /usr/bin/rondo; test ! -L /etc/systemd/system/multi-user.target.wants/rondo.service")
}

func TestUnit(t *testing.T) {
	m := boot(t)
	m.sh("apt-get install -y /dist/next/*.deb; echo RONDO_REQUIREPASS=secret >>/etc/default/rondo; systemctl start rondo")
	if complaints := m.sh("systemd-analyze verify --man=no rondo.service"); complaints != "" {
		t.Error(complaints)
	}
	t.Log(m.sh("systemd-analyze security --threshold=15 rondo.service | tail -n 1"))
	m.await(nodeServes)
	m.expect("grep -E '^(CapBnd|NoNewPrivs)' /proc/$("+mainPID+")/status", "CapBnd:\t0000000000000000\nNoNewPrivs:\t1")
	m.expect(cli+"set key value", "OK")
	m.sh("rondo admin scrub --watch")

	// The directory belongs to the node's user, so only the unit can forbid it.
	const backup = "rondo admin backup --to /mnt/backup --password secret"
	m.sh("mkdir /mnt/backup; mount -t tmpfs -o uid=$(id -u rondo),mode=700 none /mnt/backup; systemctl restart rondo")
	m.await(nodeServes)
	dropIn := block(t, "install.md", "Let the service write to another directory", "ReadWritePaths")
	m.expect("! "+backup, "read-only file system")
	m.sh("mkdir /etc/systemd/system/rondo.service.d; cat >/etc/systemd/system/rondo.service.d/override.conf <<'END'\n" + dropIn + "END\n" +
		"systemctl daemon-reload; systemctl restart rondo")
	m.await(nodeServes)
	m.sh(backup)

	m.sh(`printf '[Service]\nReadWritePaths=\n' >/etc/systemd/system/rondo.service.d/override.conf; systemctl daemon-reload; systemctl restart rondo`)
	m.await(nodeServes)
	m.expect(cli+"config set maxclients 777; "+cli+"config rewrite", "OK\nERR")

	m.sh("kill -KILL $(" + mainPID + ")")
	m.await("systemctl show --property NRestarts rondo | grep =1; " + cli + "get key | grep value")
}

// The service is one of three nodes. The other two nodes run beside it.
func TestServiceInASecureRing(t *testing.T) {
	m := boot(t)
	const wait = "rondo admin ring wait --healthy; "
	_, install, _ := strings.Cut(block(t, "production.md", "3. Start the nodes", "sudo install"), "'")
	install, _, _ = strings.Cut(install, "'")
	m.sh("apt-get install -y /dist/now/*_" + runtime.GOARCH + `.deb; cd /srv; rondo cert create --user app 127.0.0.1 127.0.0.2 127.0.0.3
cp -r rondo-cluster/nodes/127.0.0.1 rondo-node; ` + install + `
for node in /srv/rondo-cluster/nodes/127.0.0.[23]; do systemd-run rondo server --config $node/rondo.yml; done; ` + wait)
	const app = "cd /srv/rondo-cluster; REDISCLI_AUTH=$(cat passwords/app) redis-cli --tls --cacert ca.crt --user app -c "
	m.expect(app+"set key value", "OK")

	// The upgrade must not ask about the replaced rondo.yml, nor undo it.
	m.sh("apt-get install -y /dist/next/*.deb; systemctl restart rondo; " + wait)
	m.expect(app+"get key", "value")
}

// The service and two nodes beside it run the last release, with the setting that its manual has advised.
func TestDebUpgradesTheLastRelease(t *testing.T) {
	m := boot(t)
	const wait = "rondo admin ring wait --healthy; "
	const startOthers = "for i in 2 3; do systemd-run --unit node$i rondo server --config /srv/rondo-cluster/nodes/127.0.0.$i/rondo.yml; done; "
	_, install, _ := strings.Cut(block(t, "production.md", "3. Start the nodes", "sudo install"), "'")
	install, _, _ = strings.Cut(install, "'")
	m.sh("apt-get install -y /dist/now/*_" + runtime.GOARCH + `.deb; install /dist/released/rondo /usr/bin/rondo
cd /srv; rondo cert create --user app 127.0.0.1 127.0.0.2 127.0.0.3; cp -r rondo-cluster/nodes/127.0.0.1 rondo-node; ` + install + "\n" + startOthers + wait)
	m.sh("echo RONDO_UPGRADE_FINISH=manual >>/etc/default/rondo")
	const app = "cd /srv/rondo-cluster; REDISCLI_AUTH=$(cat passwords/app) redis-cli --tls --cacert ca.crt --user app -c "
	m.expect(app+"set key value", "OK")

	pid := m.sh(mainPID)
	out := m.sh("apt-get install -y /dist/next/*.deb")
	if !strings.Contains(out, "set upgrade.accept: 0.10") || !strings.Contains(out, "Do not restart any node") {
		t.Fatalf("the package does not refuse the upgrade:\n%s", out)
	}
	m.expect(block(t, "install.md", "Upgrade or remove the package", "RONDO_UPGRADE_ACCEPT"), "restart all nodes together")
	const dropIn = "/etc/systemd/system/rondo.service.d"
	m.sh("mkdir " + dropIn + `; printf '[Service]\nEnvironment="RONDO_MAXCLIENTS=very many"\n' >` + dropIn + "/a.conf; systemctl daemon-reload")
	m.expect("! /usr/share/rondo/upgrade-check", "very many")
	m.sh("rm -r " + dropIn + "; systemctl daemon-reload")
	if now := m.sh(mainPID); now != pid {
		t.Fatalf("the upgrade replaced process %s with %s", pid, now)
	}

	m.sh("systemctl restart rondo node2 node3; " + wait)
	m.expect(app+"get key", "value")
	m.expect("/usr/share/rondo/upgrade-check", "Restart one node at a time")
}

func TestTarballAsAService(t *testing.T) {
	m := boot(t)
	file := filepath.Base(built(t, "now/*-linux-"+runtime.GOARCH+".tar.gz"))
	commands := block(t, "install.md", "From a .tar.gz", "tar ") + block(t, "install.md", "From a .tar.gz", "useradd")
	m.sh("cd /dist/now; " + strings.ReplaceAll(commands, "rondo-*-linux-amd64.tar.gz", file) + "systemctl enable --now rondo")
	m.await("redis-cli set key value | grep OK")
	m.expect("redis-cli config set maxclients 777; redis-cli config rewrite", "OK\nOK")
	m.expect("/usr/local/share/rondo/upgrade-check", "accepts /etc/rondo/rondo.yml")
}
