package conf

import (
	"reflect"
	"strings"
	"testing"
)

// Images and Kubernetes put variables with our prefix into containers. They do not keep a node from starting.
func TestVariablesThatAreNoSettings(t *testing.T) {
	for _, v := range []string{ // made by Kubernetes for a Service named rondo
		"RONDO_SERVICE_HOST=10.0.0.1", "RONDO_SERVICE_PORT=6379", "RONDO_SERVICE_PORT_REDIS=6379", "RONDO_PORT=tcp://10.0.0.1:6379",
		"RONDO_PORT_6379_TCP=tcp://10.0.0.1:6379", "RONDO_PORT_6379_TCP_PROTO=tcp", "RONDO_PORT_6379_TCP_PORT=6379", "RONDO_PORT_6379_TCP_ADDR=10.0.0.1",
		"RONDO_HEADLESS_SERVICE_HOST=10.0.0.1", "RONDO_HEADLESS_PORT=tcp://10.0.0.1:6379", "RONDO_TO_PASSWORD=secret",
	} {
		if l, err := Load(nil, "", []string{v}); err != nil || l.Ignored != nil {
			t.Errorf("%s: %v, %v; want nothing to be said", v, err, l.Ignored)
		}
	}
	for v, meant := range map[string]string{
		"RONDO_VERSION=0.1.0": "", "RONDO_HOME=/opt/rondo": "", "RONDO_USER=rondo": "RONDO_USERS", "RONDO_LISEN=:1": "RONDO_LISTEN", "RONDO_PORT=6379": "",
		"RONDO_PASSWORD=": "", "RONDO_TLS_REQUIRE=no": "RONDO_TLS_REQUIRED", "RONDO_CONFIG_DIR=/etc/rondo": "RONDO_CONFIG",
	} {
		l, err := Load(nil, "", []string{v})
		name, _, _ := strings.Cut(v, "=")
		if want := []Ignored{{name, meant}}; err != nil || !reflect.DeepEqual(l.Ignored, want) {
			t.Errorf("%s: %v, ignored %q; want %q", v, err, l.Ignored, want)
		}
	}
}

func TestForeignNameIsSkipped(t *testing.T) {
	file := fileWith(t, "name: db1")
	for value, want := range map[string]string{"my app": "db1", "all": "db1", "db2": "db2"} {
		l, err := Load(nil, file, []string{"RONDO_NAME=" + value})
		if err != nil || l.Name != want || (len(l.Skipped) == 0) != (value == want) {
			t.Errorf("%q: name %q, skipped %v, %v", value, l.Name, l.Skipped, err)
		}
	}
}

// A node is never less protected than its variables say, because one of them is mistyped.
func TestMistypedProtectionIsRefused(t *testing.T) {
	file := fileWith(t, "maxclients: 50")
	for _, tc := range []struct{ variable, meant, otherwise string }{
		{"RONDO_REQUIRE_PASS=secret", "RONDO_REQUIREPASS", "RONDO_REQUIREPASS=x"},
		{"RONDO_PASSWORD=secret", "RONDO_REQUIREPASS", "RONDO_REQUIREPASS=x"},
		{"RONDO_PASSWORD_FILE=/run/secret", "RONDO_REQUIREPASS", "RONDO_REQUIREPASS=x"},
		{"RONDO_USER=[{name: app, password: x}]", "RONDO_USERS", "RONDO_USERS=[{name: a, password: x}]"},
		{"RONDO_TLS_CLIENTCA=ca.pem", "RONDO_TLS_CLIENT_CA", ""},
		{"RONDO_GOSIP_KEY=" + strings.Repeat("0f", 32), "RONDO_GOSSIP_KEY", "RONDO_GOSSIP_KEY=" + strings.Repeat("0e", 32)},
		{"RONDO_UPGRADE_FINSH=manual", "RONDO_UPGRADE_FINISH", "RONDO_UPGRADE_FINISH=auto"},
		{"RONDO_upgrade_finish=manual", "RONDO_UPGRADE_FINISH", ""},
		{"RONDO_CONF=/etc/rondo.conf", "RONDO_CONFIG", "RONDO_CONFIG=" + file},
		{"RONDO_SETTINGS=/etc/rondo.yml", "RONDO_CONFIG", "RONDO_CONFIG=" + file},
	} {
		_, err := Load(nil, "", []string{tc.variable})
		if err == nil || !strings.Contains(err.Error(), `did you mean "`+tc.meant+`"?`) || strings.Contains(err.Error(), "=") {
			t.Errorf("%s: %v; want it refused for %s", tc.variable, err, tc.meant)
		}
		if tc.otherwise == "" {
			continue
		}
		if _, err := Load(nil, "", []string{tc.variable, tc.otherwise}); err != nil {
			t.Errorf("%s beside %s: %v", tc.variable, tc.otherwise, err)
		}
	}
}
