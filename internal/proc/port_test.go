package proc

import "testing"

func TestFreePortLeavesRoom(t *testing.T) {
	for range 20 {
		port, err := FreePort()
		if err != nil {
			t.Fatal(err)
		}
		if last := port + 12000; last >= 32768 {
			t.Fatalf("port %d has a derived port %d in the kernel's own range", port, last)
		}
	}
}
