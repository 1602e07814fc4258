// Package deploy tests the manual, the Helm chart and the Debian package against real nodes.
//
// docs_test.go runs the shell blocks of the documents as they are written. chart_test.go starts nodes as the rendered chart says, and
// package_linux_test.go installs the package. These two need a flag, which ".ci/run chart packages" passes.
// release_linux_test.go publishes a release and pulls it back, in ".ci/run release".
package deploy
