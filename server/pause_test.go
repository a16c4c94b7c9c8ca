package server_test

import (
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// A MIGRATE is a write that lasts until its target answers.
func TestPauseWaitsForRunningWrites(t *testing.T) {
	r, ln := servertest.NewServer(t), servertest.Listen(t)
	defer func() { _ = ln.Close() }()
	app, operator := r.DialForward(), r.DialForward()
	app.Want("OK", "SET", "k", "v")
	migrate := migrateTo(ln.Addr().String(), "k")
	migrate[5] = "60000"
	app.Send(servertest.Encode(migrate...))
	target := acceptRestore(t, ln)

	operator.Want("-"+string(resp.ErrWriteOutlastsPause), "CLIENT", "PAUSE", "3600000", "WRITE")
	operator.Send(servertest.Encode("CLIENT", "PAUSE", "3600000", "WRITE"))
	target.Send([]byte("+OK\r\n"))
	operator.Next("OK")
	operator.Want(":0", "EXISTS", "k")
}

func TestPauseWaitsForNoClientThatOnlyWaits(t *testing.T) {
	for name, commands := range map[string][][]string{
		"WAIT after a write":  {{"SET", "k", "v"}, {"WAIT", "5", "0"}},
		"BLPOP":               {{"SET", "k", "v"}, {"BLPOP", "q", "0"}},
		"a pause in its EXEC": {{"MULTI"}, {"SET", "k", "v"}, {"CLIENT", "PAUSE", "3600000", "WRITE"}, {"EXEC"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := servertest.NewServer(t)
				var batch []byte
				for _, words := range commands {
					batch = append(batch, servertest.Encode(words...)...)
				}
				r.DialForward().Send(batch)
				synctest.Wait()
				operator := r.DialForward()
				operator.Want(`"v"`, "GET", "k")
				operator.Want("OK", "CLIENT", "PAUSE", "3600000", "WRITE")
			})
		})
	}
}

type thawedNode struct{ server.Node }

func (thawedNode) StoodStill() bool { return true }

func TestPauseOfAPeerThatArrivesAfterAFreezeIsRefused(t *testing.T) {
	r := servertest.NewServer(t, func(o *server.Options) { o.Node = thawedNode{o.Node} })
	pause := server.ClientQuery{Args: server.ArgsOf([]string{"CLIENT", "PAUSE", "3600000", "WRITE"})}
	if _, err := server.ClientsOf(r.Srv).Answer(pause); err == nil {
		t.Fatal("the pause is confirmed")
	}
	r.DialForward().Want("OK", "SET", "k", "v")
}
