package command

import "fmt"

// Options are what the client's node knows about a script or a transaction, and its arguments do not say. They are forwarded with it.
type Options struct {
	Admission Admission
	// NoChannels says that the user may not use channels, so scripts may not publish.
	NoChannels bool
	// Report asks another node to send the Report of each script with the reply.
	Report bool
	// Monitored says that the client's node has a monitor, so reports list each command.
	Monitored bool
	// ClusterPort and ClusterMode say how the client is connected. INFO and PUBSUB depend on it.
	ClusterPort, ClusterMode bool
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

func (o *Options) flags() [6]flag {
	return [...]flag{{optionNoChannels, &o.NoChannels}, {optionReport, &o.Report}, {optionMonitored, &o.Monitored},
		{optionClusterPort, &o.ClusterPort}, {optionClusterMode, &o.ClusterMode}, {optionSpans, &o.Spans}}
}

// AppendBody appends an operation with these options. Versions that know no options cannot read that.
func (o Options) AppendBody(dst []byte, op interface{ AppendBody([]byte) []byte }) []byte {
	bits := byte(o.Admission)
	for _, f := range o.flags() {
		if *f.set {
			bits |= f.bit
		}
	}
	return appendInner(append(dst, bodyVersion, bodyOptions, bits), op)
}

func (r *bodyReader) withOptions(kind byte) Op {
	if kind != bodyOptions {
		return r.withTouched(kind)
	}
	bits := r.Uint8()
	o := Options{Admission: Admission(bits & optionAdmission)}
	for _, f := range o.flags() {
		*f.set = bits&f.bit != 0
	}
	op := r.withTouched(r.Uint8())
	if o.Admission > Admitted || o.Spans && programOf(op) == nil {
		r.Fail(fmt.Errorf("options %#x", bits))
	}
	o.Apply(op)
	return op
}
