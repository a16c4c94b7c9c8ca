//go:build !unix

package pace

// poller does not wait here: pipes cannot be polled.
type poller struct{}

func newPoller() poller { return poller{} }
func (poller) wait()    {}
func (poller) close()   {}
