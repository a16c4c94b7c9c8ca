// Package kubernetes tests the Helm chart and its controller on a real Kubernetes. "make kubernetes" runs it, as root on a machine with
// cgroup v1. With -short it runs only the quickest scenarios.
//
// The script testdata/machine starts Kubernetes in namespaces with no route out, and runs the tests there. Each scenario has its own
// Kubernetes namespace. Clients write through ports 7379 and 6379 meanwhile, and every acknowledged write is read back.
// The first line of the output shows how to run kubectl beside the tests.
//
// Variables:
//
//	RONDO_BIN          the rondo binary of the image (a new build)
//	CONTROLLER_BIN     the controller of the image (a new build)
//	UPGRADE_FROM       the binary of the last release (built from the git history)
//	SEED               the first of TestSeeded's three seeds (1)
//	AUTOSCALING_CHART  the SVG file that TestAutoscaling draws, from the root of the checkout (none)
package kubernetes
