package wire

// Ask asks a node about what it stores of many slots: how many keys, which keys. Header.Partition says nothing.
type Ask struct {
	Header
	What uint8  // what the nodes agree on
	Body []byte // its arguments
}

// Kind returns KindAsk.
func (*Ask) Kind() Kind { return KindAsk }

func (m *Ask) bodySize() sizer { return sizer{n: 1 + len(m.Body)} }

func (m *Ask) appendBody(dst []byte) []byte { return append(append(dst, m.What), m.Body...) }

func decodeAsk(r reader, h Header) (Message, error) {
	m := &Ask{Header: h, What: r.Uint8(), Body: r.Rest()}
	return m, r.End()
}

// Answer answers an Ask.
type Answer struct {
	Header
	Status Status
	Body   []byte // StatusOK: the answer. StatusError: the error's text
}

// Kind returns KindAnswer.
func (*Answer) Kind() Kind { return KindAnswer }

func (m *Answer) bodySize() sizer { return sizer{n: 1 + len(m.Body)} }

func (m *Answer) appendBody(dst []byte) []byte { return append(append(dst, byte(m.Status)), m.Body...) }

func decodeAnswer(r reader, h Header) (Message, error) {
	m := &Answer{Header: h, Status: r.status(), Body: r.Rest()}
	return m, r.End()
}

// Notice tells a node something and has no reply. Header.ID numbers the notices of one sender; 0: this one has no number.
type Notice struct {
	Header
	What uint8 // what the nodes agree on
	Body []byte
}

// Kind returns KindNotice.
func (*Notice) Kind() Kind { return KindNotice }

func (m *Notice) bodySize() sizer { return sizer{n: 1 + len(m.Body)} }

func (m *Notice) appendBody(dst []byte) []byte { return append(append(dst, m.What), m.Body...) }

func decodeNotice(r reader, h Header) (Message, error) {
	m := &Notice{Header: h, What: r.Uint8(), Body: r.Rest()}
	return m, r.End()
}

// Ring carries what the nodes say to each other about the ring itself: agreement on the next document, documents, reports.
// One way: it is not answered. Not fenced: the receiver takes it in every epoch. Header.Partition says nothing.
type Ring struct {
	Header
	Body []byte
}

// Kind returns KindRing.
func (*Ring) Kind() Kind { return KindRing }

func (m *Ring) bodySize() sizer { return sizer{n: 1 + len(m.Body)} }

func (m *Ring) appendBody(dst []byte) []byte { return append(append(dst, reserved), m.Body...) }

func decodeRing(r reader, h Header) (Message, error) {
	m := &Ring{Header: h, Body: r.foreign()}
	return m, r.End()
}
