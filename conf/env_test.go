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
		"RONDO_CACHE_SERVICE_HOST=10.0.0.1", "RONDO_ADMIN_PORT=tcp://10.0.0.1:7379", "RONDO_AUTH_SERVICE_PORT_PEER_TLS=17379",
		// made by Docker's links
		"RONDO_NAME=/web/rondo", "RONDO_CLUSTER_NAME=/web/rondo-cluster", "RONDO_ENV_RONDO_CONFIG=/etc/rondo.yml", "RONDO_CACHE_ENV_DB_PASSWORD=x",
	} {
		if l, err := Load(nil, "", []string{v}); err != nil || l.Ignored != nil || l.Config != Default() {
			t.Errorf("%s: %v, %v; want nothing to be said", v, err, l.Ignored)
		}
	}
	for _, v := range []string{
		"RONDO_VERSION=0.1.0", "RONDO_HOME=/opt/rondo", "RONDO_USER=rondo", "RONDO_PORT=6379", "RONDO_PASSWORD=", "RONDO_CONFIG_DIR=/etc/rondo",
		"RONDO_URL=redis://db1", "RONDO_HOST=db1", "RONDO_HOSTS=db1", "RONDO_NODES=3", "RONDO_DB=0", "RONDO_DATABASE=0", "RONDO_SERVER=db1",
		"RONDO_ADDRESS=db1", "RONDO_USERNAME=app", "RONDO_CACHE_URL=redis://db1", "RONDO_ADMIN_URL=http://db1", "RONDO_IMAGE=rondo", "RONDO_TAG=1",
		"RONDO_BIN=bin/rondo", "RONDO_MUTANT=m", "RONDO_COST_FULL=1", "RONDO_GROUPS_FULL=1", "RONDO_PAGES_ROUNDS=1", "RONDO_PEER_ANSWERER=1",
	} {
		l, err := Load(nil, "", []string{v})
		name, _, _ := strings.Cut(v, "=")
		if err != nil || !reflect.DeepEqual(l.Ignored, []string{name}) {
			t.Errorf("%s: %v, ignored %q; want only a warning", v, err, l.Ignored)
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

func TestNearMissOfEverySettingIsRefused(t *testing.T) {
	known := map[string]bool{}
	for _, s := range Settings() {
		known[s.Env()] = true
	}
	for _, s := range Settings() {
		variable := s.Env()
		first, _, _ := strings.Cut(strings.TrimPrefix(variable, envPrefix), "_")
		misses := []string{strings.ToLower(variable), variable + "X", variable + "_FILE", envPrefix + first}
		if s.Redis != "" {
			misses = append(misses, Setting{Name: s.Redis}.Env())
		}
		if len(s.Name) > 3 {
			misses = append(misses, envPrefix+variable[len(envPrefix)+1:])
		}
		for _, miss := range misses {
			_, err := Read(nil, "", []string{miss + "=" + s.Default(), "RONDO_REQUIREPASS=x"})
			refused := err != nil && strings.Contains(err.Error(), "did you mean")
			if !known[miss] && !refused {
				t.Errorf("%s for %s: %v", miss, variable, err)
			}
		}
	}
}

func TestRefusalNamesTheSetting(t *testing.T) {
	file := fileWith(t, "maxclients: 50")
	for _, tc := range []struct{ variable, meant, otherwise string }{
		{"RONDO_DURABILTY=always", "RONDO_DURABILITY", ""},
		{"RONDO_APPENDFSYNC=always", "RONDO_DURABILITY", ""},
		{"RONDO_APENDFSYNC=sometimes", "RONDO_DURABILITY", ""},
		{"RONDO_APPENDONLY=yes", "RONDO_DURABILITY", ""},
		{"RONDO_DATA_DIR=/data", "RONDO_DIR", ""},
		{"RONDO_REQUIREPASSWORD=secret", "RONDO_REQUIREPASS", ""},
		{"RONDO_UPGRADE=manual", "RONDO_UPGRADE_FINISH", ""},
		{"RONDO_LOG=json", "RONDO_LOG_FORMAT", ""},
		{"RONDO_TLS=yes", "RONDO_TLS_REQUIRED", ""},
		{"RONDO_TLS_CA=ca.pem", "RONDO_TLS_CLIENT_CA", ""},
		{"RONDO_REQUIRE_PASS=secret", "RONDO_REQUIREPASS", ""},
		{"RONDO_USER=[{name: app, password: x}]", "RONDO_USERS", ""},
		{"RONDO_GOSSIP_KEY_FILE=/run/key", "RONDO_GOSSIP_KEY", ""},
		{"RONDO_upgrade_finish=manual", "RONDO_UPGRADE_FINISH", ""},
		{"RONDO_cache.rows=1gb", "RONDO_CACHE_ROWS", ""},
		{"RONDO_CONFIG_FILE=/etc/rondo", "RONDO_CONFIG", ""},
		{"RONDO_PASSWORD=secret", "RONDO_REQUIREPASS", "RONDO_REQUIREPASS=x"},
		{"RONDO_PASSWORD_FILE=/run/secret", "RONDO_REQUIREPASS", "RONDO_REQUIREPASS=x"},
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
