package conf

import (
	"path/filepath"
	"testing"
)

func TestPlaceholders(t *testing.T) {
	t.Chdir("/")
	for _, c := range []struct{ file, path, want string }{
		{"/etc/rondo/rondo.yml", "${data-dir}", "/var/lib/rondo"},
		{"etc/rondo/rondo.yml", "${data-dir}/log", "/var/lib/rondo/log"},
		{"/etc/rondo/b/rondo.yml", "${data-dir}", "/var/lib/rondo/b"},
		{"/etc/rondo.yml", "${data-dir}", "/var/lib/rondo"},
		{"/etcetera/rondo.yml", "${data-dir}", "/etcetera/data"},
		{"srv/a/rondo.yml", "${data-dir}", "/srv/a/data"},
		{"srv/a/rondo.yml", "${config-dir}/node.crt", "/srv/a/node.crt"},
		{"srv/a/rondo.yml", "./data", "./data"},
		{"srv/a/rondo.yml", "x/${config-dir}", "x/${config-dir}"},
	} {
		if got, err := expandPath(c.path, c.file); err != nil || got != c.want {
			t.Errorf("%s in %s: %q, %v; want %q", c.path, c.file, got, err, c.want)
		}
	}
}

func TestPlaceholdersAreOnlyInPaths(t *testing.T) {
	file := fileWith(t, "peer-tls: ${config-dir}\nrequirepass: ${config-dir}\n")
	c, err := loadConfig(nil, file, nil)
	if err != nil || c.PeerTLS != filepath.Dir(file) || c.RequirePass != ConfigDir {
		t.Errorf("peer-tls %q, requirepass %q, %v", c.PeerTLS, c.RequirePass, err)
	}
}

func TestSettingsThatNeedCertificates(t *testing.T) {
	c, err := loadConfig(nil, fileWith(t, "tls: {cert: a, key: b, admin-required: yes}\npeer-tls: c\npeer-tls-name: Node.Example\n"), nil)
	if err != nil || !c.TLSAdminRequired || c.PeerTLSName != "node.example" {
		t.Errorf("%v, %q, %v", c.TLSAdminRequired, c.PeerTLSName, err)
	}
	for _, text := range []string{"tls.admin-required: yes", "peer-tls-name: a", "peer-tls: c\npeer-tls-name: 10.0.0.1", "peer-tls: c\npeer-tls-name: a.*.b"} {
		if _, err := loadConfig(nil, fileWith(t, text), nil); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func TestVariablesOfTheCommandLineAreIgnored(t *testing.T) {
	if l, err := Load(nil, "", []string{AddrEnv + "=https://a:1", CACertEnv + "=ca.crt"}); err != nil || l.Ignored != nil {
		t.Errorf("%v, ignored %v", err, l.Ignored)
	}
}
