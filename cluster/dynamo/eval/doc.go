// Package eval loads the rows of a request into its view, and runs the request's operation on that view. It stores and sends nothing, so
// standalone nodes, plain operations and transactions all use it.
package eval
