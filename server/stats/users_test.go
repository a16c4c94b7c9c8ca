package stats

import (
	"fmt"
	"strings"
	"testing"
)

func TestFurtherUsersShareOneName(t *testing.T) {
	var users Users
	users.Of(strings.Repeat("x", maxUserBytes+1)).Commands.Add(1)
	for i := range MaxUsers + 7 {
		users.Of(fmt.Sprint("u", i)).Commands.Add(1)
	}
	all := users.All()
	if len(all) != MaxUsers+1 || all[0] != (UserCount{Name: OtherUsers, Commands: 8}) {
		t.Fatalf("%d names, the first is %+v", len(all), all[0])
	}
	kept := users.Of("u1")
	users.Prune(func(name string) bool { return name != "u0" && name != OtherUsers })
	if other := users.Of(OtherUsers); users.Of("new") == other || users.Of("newer") != other || other.Commands.Load() != 8 || users.Of("u1") != kept {
		t.Errorf("a deleted user must make space for exactly one user: %v", users.All())
	}
}
