package conf

import (
	"strings"
	"testing"
)

func TestClusterReplicaAddress(t *testing.T) {
	for flags, want := range map[string]string{
		"":                                     "127.0.0.1:8379",
		"--listen 127.0.0.1:0":                 "127.0.0.1:0",
		"--cluster.replica-listen 127.0.0.1:7": "127.0.0.1:7",
		"--advertise a.test:6379":              "127.0.0.1:8379",
		"--advertise a.test:1":                 "advertise has another port",
		"--advertise a.test:1 --cluster.replica-advertise a.test:2": "127.0.0.1:8379",
		"--forward 127.0.0.1:8379":                                  "forward has this one",
		"--forward 127.0.0.1:8379 --cluster.list-replicas=false":    "",
		"--cluster.commands=false":                                  "no slot map",

		"--cluster.list-replicas=false --cluster.replica-listen 127.0.0.1:1": "yes, because",
		"--cluster.list-replicas=false --cluster.replica-advertise a.test:1": "yes, because",
	} {
		cfg, err := loadConfig(flagsFor(t, strings.Fields("--cluster.list-replicas "+flags)...), "", nil)
		if err == nil {
			cfg, err = cfg.Resolve(Machine{})
		}
		if err == nil && cfg.ClusterReplicaListen != want || err != nil && (want == "" || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %q, %v; want %q", flags, cfg.ClusterReplicaListen, err, want)
		}
	}
}
