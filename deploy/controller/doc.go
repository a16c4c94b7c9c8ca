// Command rondo-controller keeps the members of a Rondo cluster and the pods of its StatefulSet at the wanted size.
//
//	Kubernetes ──> kube ──┐             ┌──> kube:  replicas, annotations, pods, events
//	                      ├─> decide ───┤
//	admin port ──> admin ─┘             └──> admin: leave
//
// It is a module of its own, so that the server does not depend on the libraries of Kubernetes. docs/design/kubernetes.md gives the reasons
// for its design, and docs/kubernetes.md is its manual.
package main
