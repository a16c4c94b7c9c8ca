package main

import (
	"os"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node"
)

func TestReloadSeesWhatTheNextStartWould(t *testing.T) {
	file, dir := fileOf(t, "rondo.yml", ""), t.TempDir()
	cmd := newServer(cli.Process{})
	if err := cmd.Flags().Set("config", file); err != nil {
		t.Fatal(err)
	}
	reload := reloader(cmd.Flags(), conf.Loaded{Config: conf.Config{File: file}}, nil)
	for text, valid := range map[string]bool{
		"name: a": true, "nmae: a": false, "log.file: " + dir + "/log": true, "log.file: " + dir + "/gone/log": false, "log.file: " + dir: false,
	} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := reload(); (err == nil) != valid {
			t.Errorf("%s: %v", text, err)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the check has created %v", left)
	}
	if reloader(cmd.Flags(), conf.Loaded{Config: conf.Config{File: os.DevNull}}, nil) != nil {
		t.Error("a device is read again")
	}
}

func TestBannerLogsIn(t *testing.T) {
	for want, info := range map[string]node.Info{
		"redis-cli -p 6379":                       {},
		"redis-cli --askpass -p 6379":             {NeedsPassword: true},
		"redis-cli --user NAME --askpass -p 6379": {NeedsPassword: true, DefaultUserOff: true},
	} {
		info.Clients = "127.0.0.1:6379"
		info.Settings.RequirePass = "hunter2"
		got := welcome(info)
		if !strings.Contains(got, "Try next: "+want) || strings.Contains(got, "hunter2") {
			t.Errorf("want %s:\n%s", want, got)
		}
	}
}
