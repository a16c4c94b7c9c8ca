package command

import "fmt"

// Options are what the client's node knows about a script or a transaction, and its arguments do not say. They are forwarded with it.
type Options struct {
	Admission Admission
	// NoChannels says that the user may not use channels, so scripts may not publish.
	NoChannels bool
}

// Apply sets the options of a script or a transaction, before it runs. Other operations have none.
func (o Options) Apply(op Op) {
	switch op := Inner(op).(type) {
	case *Program:
		op.options = o
	case *Multi:
		op.setAdmission(o.Admission)
	}
}

// MayUseChannels reports whether the program's user has the right to channels.
func (s *Steps) MayUseChannels() bool { return !s.p.options.NoChannels }

// The bits of the options in a body.
const (
	optionAdmission  = 3
	optionNoChannels = 4
)

// AppendBody appends an operation with these options. Versions that know no options cannot read that.
func (o Options) AppendBody(dst []byte, op interface{ AppendBody([]byte) []byte }) []byte {
	bits := byte(o.Admission)
	if o.NoChannels {
		bits |= optionNoChannels
	}
	return appendInner(append(dst, bodyVersion, bodyOptions, bits), op)
}

func (r *bodyReader) withOptions(kind byte) (Op, error) {
	if kind != bodyOptions {
		return r.withTouched(kind)
	}
	bits := r.byte()
	o := Options{Admission: Admission(bits & optionAdmission), NoChannels: bits&optionNoChannels != 0}
	if bits&^(optionAdmission|optionNoChannels) != 0 || o.Admission > Admitted {
		return nil, fmt.Errorf("options %#x", bits)
	}
	op, err := r.withTouched(r.byte())
	if err == nil {
		o.Apply(op)
	}
	return op, err
}
