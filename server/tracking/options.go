package tracking

import (
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/push"
)

// Options are the options of CLIENT TRACKING.
type Options struct {
	// ClusterWide is set if the client uses the cluster as a single server. BCAST must then cover the keys of all nodes.
	ClusterWide bool

	bcast, optIn, optOut, noLoop bool

	prefixes   []string     // of BCAST; the empty prefix matches all keys
	redirect   *push.Outbox // nil without REDIRECT
	redirectID int64
}

const (
	errNotTracking resp.Error = "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
	errCachingYes  resp.Error = "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
	errCachingNo   resp.Error = "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."
	errRedirGone   resp.Error = "ERR The client ID you want redirect to does not exist"
	errRedirBusy   resp.Error = "ERR The client ID you want redirect to is busy, try again"
	errRedirTwice  resp.Error = "ERR A client can only redirect to a single other client"
	errPrefixAlone resp.Error = "ERR PREFIX option requires BCAST mode to be enabled"
	errOptBcast    resp.Error = "ERR OPTIN and OPTOUT are not compatible with BCAST"
	errOptBoth     resp.Error = "ERR You can't specify both OPTIN mode and OPTOUT mode"
	errSwitchBcast resp.Error = "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
	errSwitchOpt   resp.Error = "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
	errBcastPart   resp.Error = "ERR BCAST needs a node with copies of all keys, and this one has not: use the cluster port of every node"
)

// Parse reads the arguments after ON or OFF. find returns the outbox of the client with an id, or nil if there is none.
func (o *Options) Parse(args [][]byte, find func(id int64) *push.Outbox) resp.Error {
	for i := 0; i < len(args); i++ {
		more := i+1 < len(args)
		switch arg := args[i]; {
		case resp.EqualFold(arg, "redirect") && more:
			i++
			if o.redirect != nil {
				return errRedirTwice
			}
			id, ok := resp.ParseInt(args[i])
			if !ok {
				return resp.ErrNotInteger
			}
			o.redirectID, o.redirect = id, find(id)
			if o.redirect == nil {
				return errRedirGone
			}
		case resp.EqualFold(arg, "bcast"):
			o.bcast = true
		case resp.EqualFold(arg, "optin"):
			o.optIn = true
		case resp.EqualFold(arg, "optout"):
			o.optOut = true
		case resp.EqualFold(arg, "noloop"):
			o.noLoop = true
		case resp.EqualFold(arg, "prefix") && more:
			i++
			o.prefixes = append(o.prefixes, string(args[i]))
		default:
			return resp.ErrSyntax
		}
	}
	return ""
}

// merge checks the options against each other and against the client's previous options, which may be nil. It then adds
// the previous prefixes.
func (o *Options) merge(previous *Options) resp.Error {
	switch {
	case !o.bcast && len(o.prefixes) > 0:
		return errPrefixAlone
	case previous != nil && previous.bcast != o.bcast:
		return errSwitchBcast
	case o.bcast && (o.optIn || o.optOut):
		return errOptBcast
	case o.optIn && o.optOut:
		return errOptBoth
	case previous != nil && (o.optIn && previous.optOut || o.optOut && previous.optIn):
		return errSwitchOpt
	}
	for i, p := range o.prefixes {
		if previous != nil {
			for _, old := range previous.prefixes {
				if overlap(p, old) {
					return resp.Error("ERR Prefix '" + p + "' overlaps with an existing prefix '" + old + "'. Prefixes for a single client must not overlap.")
				}
			}
		}
		for _, other := range o.prefixes[i+1:] {
			if overlap(p, other) {
				return resp.Error("ERR Prefix '" + p + "' overlaps with another provided prefix '" + other + "'. Prefixes for a single client must not overlap.")
			}
		}
	}
	if o.bcast && len(o.prefixes) == 0 && (previous == nil || !slices.Contains(previous.prefixes, "")) {
		o.prefixes = []string{""}
	}
	if previous != nil {
		o.prefixes = slices.Concat(previous.prefixes, o.prefixes)
	}
	slices.Sort(o.prefixes)
	return ""
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }
