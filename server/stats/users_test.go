package stats

import (
	"fmt"
	"strings"
	"testing"
)

func TestFurtherUsersShareOneName(t *testing.T) {
	var users Users
	users.Of(strings.Repeat("x", maxUserBytes+1)).Sent.Add(1)
	for i := range MaxUsers + 7 {
		users.Of(fmt.Sprint("u", i)).Sent.Add(1)
	}
	all := users.All()
	if len(all) != MaxUsers+1 || all[0] != (UserCount{Name: OtherUsers, Commands: 8}) {
		t.Fatalf("%d names, the first is %+v", len(all), all[0])
	}
	kept := users.Of("u1")
	users.Prune(func(name string) bool { return name != "u0" && name != OtherUsers })
	if other := users.Of(OtherUsers); users.Of("new") == other || users.Of("newer") != other || users.Of("u1") != kept {
		t.Errorf("a deleted user must make space for exactly one user: %v", users.All())
	}
	if sent := users.Of(OtherUsers).Sent.Load(); sent != 8 {
		t.Errorf("the other users have %d commands, want 8", sent)
	}
}

func TestDeletedUserLeavesButStaysInTheTotal(t *testing.T) {
	var users Users
	users.Of("kept").Sent.Add(1)
	users.Of("deleted").Sent.Add(2)
	users.Of("deleted").Scripted.Add(4)
	users.Prune(func(name string) bool { return name == "kept" })
	if all := users.All(); len(all) != 1 || all[0].Name != "kept" || users.Commands() != 7 {
		t.Errorf("%d commands of %v, want 7 and one user", users.Commands(), all)
	}
	users.Reset()
	if got := users.Commands(); got != 0 {
		t.Errorf("%d commands after a reset", got)
	}
}
