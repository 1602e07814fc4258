// Package kubernetes tests the Helm chart and the released image in real pods, while clients count their writes.
//
// The folder rig has the scripts of a Kubernetes cluster that needs no Docker. The tests run inside its namespaces, and are skipped
// without the flag -image. ".ci/run kubernetes" does all of that. See docs/internals/kubernetes.md.
package kubernetes
