package dynamo

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
)

// The commands of homes. The story plays the driver of a batch with the steps of story_span_test.go.
//
//	d: home x               sends a HomeOp with the body x. It answers "t1:x" if t1 has run it, or "declined"
//	serve a t1 x y          t1 takes the latest batch of a, which must have these bodies. Its lock and commit name that batch
//	shrink a t1 1           t1 runs only so many members
//	served a t1 [failed]    the driver ends the batch

// storyBatch is the driver's state of a HomeBatch.
type storyBatch struct {
	*HomeBatch
	replies [][]byte
}

// driveHome runs a command of the driver.
func (s *stage) driveHome(word string, a *actor, f []string) error {
	t := s.spanNamed(f[0], a)
	switch word {
	case "serve":
		if a.home == nil || fmt.Sprintf("%s", a.home.Bodies) != fmt.Sprint(f[1:]) {
			return fmt.Errorf("the latest batch is %+v", a.home)
		}
		t.batch, a.home = &storyBatch{HomeBatch: a.home}, nil
		for _, body := range f[1:] {
			t.batch.replies = append(t.batch.replies, []byte(f[0]+":"+body))
		}
	case "shrink":
		t.batch.replies = t.batch.replies[:number(f[1])]
	case "served":
		if slices.Contains(f, "failed") {
			t.batch.replies = nil
		}
		s.step(a, "ends a batch", func(p *Partition) { t.batch.End(p, s.now, t.batch.replies) })
		s.deliverAll()
	}
	return nil
}

func homeAnswer(o *request.HomeOp) string { return cmp.Or(string(o.Reply), "declined") }
