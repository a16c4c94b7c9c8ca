// Package kube reads and writes one StatefulSet for the controller, and translates between its objects and the types of package decide.
//
// The controller's durable state is a few annotations of the StatefulSet. So that state and the number of pods change in one write, which
// fails if anybody has changed the StatefulSet since it was read.
package kube
