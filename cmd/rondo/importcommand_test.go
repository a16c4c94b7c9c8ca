package main

import "testing"

func TestEachTargetOfTheWayBackHasItsOwnState(t *testing.T) {
	for want, got := range map[string]string{
		"rondo-import-old-6379":    defaultStateDir("old:6379", "rondo:7001", false),
		"rondo-import-to-old-6379": defaultStateDir("rondo:7001", "old:6379", true),
		"rondo-import-to-__1-6380": defaultStateDir("rondo:7001", "[::1]:6380", true),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
