package dynamo

import (
	"strings"
	"testing"
)

// TestRefusedEverywhere has the store refuse a batch in each place where the core makes one, and then takes the refusal back.
// Each script ends, healed, with equal replicas, no hints and nothing under way: see stage.settle.
func TestRefusedEverywhere(t *testing.T) {
	for name, script := range map[string]string{
		"a blind write at the primary": `
			full a
			a: SET k 1 ALL
			expect #1 TIMEOUT
			expect k=nil at a
			a: SET k 2
			expect #2 OK
			expect k=2 at b c
			a: SET k 3 ONE
			expect #3 OK
			expect k=3 at b c`,
		"a write that gathered": `
			a: SET k 1
			full a
			a: APPEND k 2 ALL
			expect #2 ERROR
			expect k=1 at a b c
			a: APPEND k 2
			expect #3 12
			expect k=12 at b c`,
		"a write of several ticks": `
			full a
			a: MULTI SET x 1 ; INCR y ALL
			expect #1 ERROR
			expect x=nil at a b c
			a: MULTI SET x 1 ; INCR y
			expect #2 OK ; 1`,
		"a write that a peer forwarded": `
			full a
			e: INCR k ALL
			expect #1 ERROR
			expect k=nil at a b c
			e: INCR k
			expect #2 1
			expect k=1 at b c`,
		"a majority, of which nobody knows": `
			full a
			full b
			a: INCR k
			expect #1 ERROR the disk is full
			e: INCR k
			expect #2 ERROR the disk is full
			expect k=nil at a b c
			e: SET k 1 ONE
			expect #3 OK
			expect k=1 at c`,
		"a primary that the other replicas need": `
			full a
			down c
			e: INCR k
			expect #1 ERROR the disk is full
			expect k=nil at a b
			e: SET k 1
			expect #2 TIMEOUT
			expect k=nil at a`,
		"a ballot for a read": `
			full a
			a: GET k LINEAR
			expect #1 nil
			c: GET k LINEAR
			expect #2 nil`,
		"the entry of a leader": `
			a: INCR n
			full a
			c: INCR n
			expect #2 2
			a: INCR n
			expect #3 3`,
		"the first lock of a transaction over several slots": `
			full a
			d: t1 lock k
			d: t1 commit SET k 1
			expect #2 done
			expect k=1 at b c
			d: t1 forget
			room a
			advance 10s`,
		"the decision of a transaction over several slots": `
			d: t1 lock k
			full a
			d: t1 commit INCR k
			expect #2 lost
			d: t2 lock k
			d: t2 commit INCR k
			expect #4 done
			expect k=1 at b c
			d: t2 forget
			room a
			advance 10s`,
		"a primary that is known to be full": `
			short a
			d: t1 lock k
			d: t1 commit INCR k
			expect #2 done
			d: home x
			serve b t2 x
			served b t2
			a: SET k 2
			expect #4 OK
			a: SET k 3 ALL
			expect #5 ERROR
			expect k=2 at b c
			d: t1 forget
			room a
			advance 10s`,
		"a store that has failed": `
			failed a
			e: SET k 1 ONE
			expect #1 TIMEOUT
			a: SET k 2 ONE
			expect #2 ERROR
			expect k=nil at a b c
			e: SET k 3
			expect #3 OK
			expect k=3 at b c`,
		"a read that would store what it shows": `
			cut a->c
			cut a->d
			a: SET k 1
			heal
			full c
			c: GET k
			expect #2 1`,
		"a replica": `
			full b
			a: SET k 1
			expect #1 OK
			expect k=nil at b`,
		"a replica of a read's write-back": `
			cut a->b
			cut a->c
			cut a->d
			cut a->e
			a: SET k 1 ONE
			heal
			full b
			full c
			a: GET k
			expect #2 TIMEOUT`,
		"a fallback that should keep a hint": `
			down c
			full d
			a: SET k 1
			expect #1 OK
			advance 1s
			up c`,
		"a primary that should keep a hint itself": `
			down c
			cut a->d
			cut a->e
			a: SET k 1
			full a
			advance 1s
			room a
			up c`,
		"a hint that should go": `
			down c
			a: SET k 1
			full d
			up c
			advance 2s
			expect k=1 at c`,
		"a fallback without replicas": `
			down a
			down b
			down c
			full d
			d: SET k 1 ANY
			expect #1 ERROR
			e: SET k 2 ANY
			expect #2 ERROR`,
		"a replica that is repaired": `
			cut a->c
			cut a->d
			a: SET k 1
			heal
			full c
			a: GET k ALL
			expect #2 TIMEOUT`,
	} {
		t.Run(name, func(t *testing.T) {
			told, err := tell("cluster nodes=5 replicas=3\n" + strings.ReplaceAll(script, "\t", "") + "\n")
			if err != nil {
				t.Fatalf("%v\n%s", err, told)
			}
		})
	}
}
