package admin

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// localClient returns the client of a command that names no node. A node that serves plain HTTP at addr, the default address, wins over
// the node's file. A file that cannot be used causes only a warning, because a node may be about to start at addr.
func localClient(ctx context.Context, p cli.Process, addr string) (c adminapi.Client, ofFile bool) {
	plain := adminapi.Client{Addr: addr}
	l, err := p.NodeSettings(nil)
	if err == nil && l.File == "" {
		return plain, false
	}
	var own adminapi.Client
	if err == nil {
		own, err = clientOfNode(l.Config, "")
	}
	switch {
	case servesPlainHTTP(ctx, addr, addr != own.Addr):
		if own.Addr == addr && own.Password != "" {
			plain.Fallback = url.UserPassword("", own.Password)
		}
	case err == nil:
		return own, true
	default:
		cli.PrintError(p.Err, "rondo", err)
	}
	return plain, false
}

// yieldToDefault is for a command that waits for a node to start. It leaves the node of the file for good once another node has started at
// the default address, and then reports true. Only requests that need no password may follow.
func (o *adminFlags) yieldToDefault(ctx context.Context) bool {
	if o.usual == "" || !servesPlainHTTP(ctx, o.usual, o.usual != o.addr) {
		return false
	}
	o.addr, o.usual = o.usual, ""
	o.node = adminapi.Client{Addr: o.addr, Flags: o.node.Flags}.Remembering()
	return true
}

// servesPlainHTTP reports whether a server accepts connections at addr, and does not ask for TLS. A node that is starting does not
// answer yet, and then the result is ifSilent.
func servesPlainHTTP(ctx context.Context, addr string, ifSilent bool) bool {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/admin/nodes", nil)
	if err != nil {
		return false
	}
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return ifSilent && ctx.Err() != nil
	}
	_ = res.Body.Close() // only the status matters
	return res.StatusCode != http.StatusUpgradeRequired
}
