package resp

// PortsQuestion asks a port what it is, without a login and without TLS. It must be the first bytes of a connection. A client port of
// Rondo answers with one line that names the node's other ports, and closes the connection.
//
// The question is harmless to the other servers that a user may name. An HTTP server answers it without running a handler, and Redis
// takes it for an unknown command: it lacks the words POST and Host, for which Redis logs an attack.
const PortsQuestion = "OPTIONS * HTTP/1.0\r\n\r\n"
