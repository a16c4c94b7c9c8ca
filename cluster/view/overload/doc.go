// Package overload sheds load: it refuses operations and requests of peers that could only time out, before any work is done for them.
package overload
