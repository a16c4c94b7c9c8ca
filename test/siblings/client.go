package siblings

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/stress"
)

// Client is a connection to a forwarding port.
type Client struct{ stress.Client }

// Do sends one command, and decodes its reply.
func (c *Client) Do(args ...string) (resp.Value, error) { return Decode(c.Client.Do(args...)) }

// Decode returns the value of a reply. An error reply is returned as a resp.Error.
func Decode(r stress.Reply) (v resp.Value, err error) {
	if r.Text == "" {
		return v, r.Err()
	}
	if v, _, err = resp.Decode([]byte(r.Text)); err == nil && v.IsError() {
		err = resp.Error(v.Str)
	}
	return v, err
}

// Broken is the Code of an error of the connection.
const Broken = "no reply"

// Code returns the first word of an error reply, Broken for any other error, and "OK" for nil.
func Code(err error) string {
	var reply resp.Error
	switch {
	case err == nil:
		return "OK"
	case !errors.As(err, &reply):
		return Broken
	}
	code, _, _ := strings.Cut(string(reply), " ")
	return code
}

// Refused reports whether a cluster that is busy or lacks nodes refused a command, which then changed nothing.
func Refused(err error) bool {
	return slices.Contains([]string{"UNAVAILABLE", "OVERLOADED", "LOADING", "CLUSTERDOWN"}, Code(err))
}

// Unknown reports whether a write that ended with this error may have been applied.
func Unknown(err error) bool { return Code(err) == "TIMEOUT" || Code(err) == Broken }

// Read is a reply of GETCTX.
type Read struct {
	Context string
	Values  []string // the newest first
}

// ReadOf decodes a reply of GETCTX. It takes the results of Client.Do.
func ReadOf(v resp.Value, err error) (Read, error) {
	if err != nil {
		return Read{}, err
	}
	if len(v.Elems) != 2 {
		return Read{}, resp.Error(fmt.Sprintf("MALFORMED reply of GETCTX: %+v", v))
	}
	r := Read{Context: v.Elems[0].Str}
	for _, value := range v.Elems[1].Elems {
		r.Values = append(r.Values, value.Str)
	}
	return r, nil
}

// Replica is the part of a reply of KEYINFO that describes one replica.
type Replica struct {
	Address  string // of the cluster port
	Bytes    int    // of the key's rows; 0 once they are purged
	Siblings int
	Clock    int // entries of the vector clock
}

// Replicas returns what each replica holds of a key, the first of the preference list first. It repairs nothing, unlike a read.
// A replica that does not answer is an error.
func (c *Client) Replicas(key string) (all []Replica, err error) {
	info, err := c.Do("KEYINFO", key)
	if err != nil {
		return nil, err
	}
	for _, r := range field(info, "home_replicas").Elems {
		address := field(r, "address").Str
		if state := field(r, "state").Str; state != "alive" {
			return nil, fmt.Errorf("KEYINFO %s: replica %s is %s", key, address, state)
		}
		all = append(all, Replica{
			Address: address, Bytes: int(field(r, "bytes").Int), Siblings: int(field(r, "siblings").Int), Clock: len(field(r, "vector_clock").Elems),
		})
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("KEYINFO %s names no replica: %+v", key, info)
	}
	return all, nil
}

// field returns a value of a map in RESP2, or the zero Value.
func field(m resp.Value, name string) resp.Value {
	for i := 0; i+1 < len(m.Elems); i += 2 {
		if m.Elems[i].Str == name {
			return m.Elems[i+1]
		}
	}
	return resp.Value{}
}

// ContextLimit is the greatest length of a context whose clock has so many entries: a version and a checksum, and for each entry a stamp
// and a count, in base64.
func ContextLimit(entries int) int { return 24 + 42*entries }
