package ask

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

// loop returns an Exchange that answers its own questions. sent sees each of them.
func loop(ctx context.Context, sent func(*wire.Ask)) *Exchange {
	var e *Exchange
	e = New(ctx, Options{
		Header: func() wire.Header { return wire.Header{Asker: 7} },
		Send: func(_ object.NodeID, m wire.Message) bool {
			switch m := m.(type) {
			case *wire.Ask:
				sent(m)
				e.Receive(1, m)
			case *wire.Answer:
				e.Answered(m)
			}
			return true
		},
	})
	return e
}

// Nodes of later releases will know the questions by these bytes.
func TestQuestionsOnTheWire(t *testing.T) { synctest.Test(t, testQuestionsOnTheWire) }

func testQuestionsOnTheWire(t *testing.T) {
	type encoded struct {
		what uint8
		body string
	}
	for q, want := range map[Question]encoded{
		Scan: {1, "x"}, Counts: {2, "x"}, Key: {3, "x"}, Secret: {4, "x"}, Usage: {5, "x"}, Permission: {6, "x"}, Wait: {7, "x"}, WaitEnd: {8, "x"},
		Round: {10, "x"}, Copies: {11, "x"}, Repair: {12, "x"}, Reachable: {13, "x"}, Scrub: {14, "x"}, Receipt: {15, "x"},
		ScriptLoad: {24, "x"}, ScriptSource: {25, "x"}, ScriptFlush: {26, "x"}, ScriptKill: {27, "x"},
		Backup: {64, "x"}, Catalog: {128, "x"},
	} {
		var got encoded
		e := loop(t.Context(), func(m *wire.Ask) { got = encoded{m.What, string(m.Body)} })
		e.Handle(q, func(_ object.NodeID, body []byte) ([]byte, error) { return body, nil })
		if answer, err := e.Ask(1, q, []byte("x"), Timeout); got != want || string(answer) != "x" || err != nil {
			t.Errorf("%#x is sent as %q, want %q; answer %q, %v", q, got, want, answer, err)
		}
	}
}

func TestUnknownQuestions(t *testing.T) { synctest.Test(t, testUnknownQuestions) }

func testUnknownQuestions(t *testing.T) {
	e := loop(t.Context(), func(*wire.Ask) {})
	for _, q := range []Question{Scrub, Catalog} {
		if answer, err := e.Ask(1, q, nil, Timeout); len(answer) > 0 || err != nil {
			t.Errorf("%#x: %q, %v", q, answer, err)
		}
	}
}

func TestSlowHandlers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		e, release := loop(ctx, func(*wire.Ask) {}), make(chan struct{})
		e.Handle(Scan, func(object.NodeID, []byte) ([]byte, error) { <-release; return nil, nil })
		for range sizing.Defaults(1).PeerQuestions {
			if _, err := e.Ask(1, Scan, nil, Timeout); err == nil || errors.Is(err, request.ErrOverloaded) {
				t.Fatalf("want a timeout, got %v", err)
			}
		}
		if _, err := e.Ask(1, Scan, nil, Timeout); !errors.Is(err, request.ErrOverloaded) {
			t.Errorf("one question too many: %v", err)
		}
		close(release)
		e.Wait()
		e.HandleInline(Wait, func(object.NodeID, wire.Header, []byte) { stop() })
		if _, err := e.Ask(1, Wait, nil, Timeout); !errors.Is(err, ErrClosed) || len(e.open) > 0 {
			t.Errorf("after the end: %v, %d open questions", err, len(e.open))
		}
	})
}

func TestQuestionsEndWhenTheirNodeGoesDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down object.NodeID
		e := New(t.Context(), Options{
			Header: func() wire.Header { return wire.Header{} }, Send: func(object.NodeID, wire.Message) bool { return true },
			Down: func(id object.NodeID) bool { return id == down },
		})
		ended := make(chan error, 4)
		question := func(to object.NodeID) {
			_, err := e.Ask(to, Usage, nil, Timeout)
			ended <- err
		}
		poll := e.Poll()
		poll.Ask(2, Usage, nil, func(_ []byte, err error) { ended <- err })
		go poll.Next(Timeout)
		go question(2)
		go question(3)
		synctest.Wait()
		down = 2
		e.PeerDown(2)
		go question(2)
		synctest.Wait()
		if len(ended) != 3 {
			t.Errorf("%d questions have ended, want the three to node 2", len(ended))
		}
		for range cap(ended) {
			if err := <-ended; !errors.Is(err, ErrNoAnswer) {
				t.Errorf("a question ends with %v", err)
			}
		}
	})
}
