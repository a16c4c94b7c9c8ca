package command

import (
	"encoding/binary"
	"fmt"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/rights"
)

// Options are what the client's node knows about a script or a transaction, and its arguments do not say. They are forwarded with it.
type Options struct {
	Admission Admission
	// Rights are those of the client's user, which limit the commands of scripts; nil: the user may do everything.
	Rights *rights.Rights
	// Report asks another node to send the Report of each script with the reply.
	Report bool
	// Monitored says that the client's node has a monitor, so reports list each command.
	Monitored bool
	// ClusterPort and ClusterMode say how the client is connected. INFO, PUBLISH and PUBSUB depend on it.
	ClusterPort, ClusterMode bool
	// Node is the node of a client in ClusterMode, whose subscribers PUBLISH counts; 0: the node that runs the script.
	Node object.NodeID
	// Spans says that the client's node can run the program over several slots. So the program has ReachTry.
	Spans bool
}

// Apply sets the options of a script or a transaction, before it runs. Other operations have none.
func (o Options) Apply(op Op) {
	switch op := Inner(op).(type) {
	case *Program:
		if op.options = o; o.Spans {
			op.reach = ReachTry
		}
	case *Multi:
		op.setAdmission(o.Admission)
	}
}

// The bits of the options in a body.
const (
	optionAdmission  = 3
	optionNoChannels = 1 << (iota + 1)
	optionReport
	optionMonitored
	optionClusterPort
	optionClusterMode
	optionSpans
)

// flag is an option that takes one bit.
type flag struct {
	bit byte
	set *bool
}

func (o *Options) flags() [5]flag {
	return [...]flag{{optionReport, &o.Report}, {optionMonitored, &o.Monitored},
		{optionClusterPort, &o.ClusterPort}, {optionClusterMode, &o.ClusterMode}, {optionSpans, &o.Spans}}
}

// AppendBody appends an operation with these options.
func (o Options) AppendBody(dst []byte, op interface{ AppendBody([]byte) []byte }) []byte {
	bits := byte(o.Admission)
	for _, f := range o.flags() {
		if *f.set {
			bits |= f.bit
		}
	}
	dst = append(dst, BodyVersion)
	if o.Node != 0 {
		dst = binary.BigEndian.AppendUint64(append(dst, bodyNode), uint64(o.Node))
	}
	switch {
	case o.Rights == nil:
		dst = append(dst, bodyOptions, bits)
	case o.Rights.IsAllButChannels():
		dst = append(dst, bodyOptions, bits|optionNoChannels)
	default:
		dst = o.Rights.Append(append(dst, bodyRights, bits))
	}
	return appendInner(dst, op)
}

func (r *BodyReader) withOptions(kind byte) Op {
	var node object.NodeID
	if kind == bodyNode {
		node, kind = object.NodeID(r.Uint64()), r.Uint8()
		r.Require(kind == bodyOptions || kind == bodyRights)
	}
	if kind != bodyOptions && kind != bodyRights {
		return r.withTouched(kind)
	}
	bits := r.Uint8()
	o := Options{Admission: Admission(bits & optionAdmission), Node: node}
	for _, f := range o.flags() {
		*f.set = bits&f.bit != 0
	}
	switch {
	case kind == bodyRights:
		o.Rights = new(rights.Read(&r.Reader))
	case bits&optionNoChannels != 0:
		o.Rights = new(rights.AllButChannels())
	}
	op := r.withTouched(r.Uint8())
	if o.Admission > Admitted || o.Spans && programOf(op) == nil {
		r.Fail(fmt.Errorf("options %#x", bits))
	}
	o.Apply(op)
	return op
}
