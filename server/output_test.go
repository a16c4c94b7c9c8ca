package server

import (
	"fmt"
	"strings"
	"testing"
)

// Connections pass the buffers of long rows and replies on to each other. Each reply still has its own value.
func TestLongValuesInPipelines(t *testing.T) {
	r := newRig(t)
	for client := range 4 {
		c := r.dialForward()
		t.Run(fmt.Sprint(client), func(t *testing.T) {
			t.Parallel()
			for round := range 20 {
				var batch []byte
				var want []string
				for i := range 12 {
					key := fmt.Sprint(client, ":", i)
					value := strings.Repeat(fmt.Sprint(key, " ", round), 1<<((i+round)%15))
					c.do("SET", key, value)
					batch = append(append(batch, encode("GET", key)...), encode("SET", "other"+key, "x")...)
					want = append(want, value, "OK")
				}
				c.send(batch)
				for i, want := range want {
					if v, err := c.read(); err != nil || v.Str != want {
						t.Fatalf("round %d, reply %d: %.30q, %v, want %.30q", round, i, v.Str, err, want)
					}
				}
			}
		})
	}
}
