#!/usr/bin/env bash
# publish.sh REGISTRY VERSION ARCH... is the last step of make release. It adds the chart and the SBOMs to dist, writes the
# checksums, and pushes the images and the chart. See docs/decisions/0114-releases.md.
set -euo pipefail
cd "$(dirname "$0")/.."
# shellcheck source=.ci/tools.sh
. .ci/tools.sh

registry=$1
version=$2
shift 2
need_publishing_tools
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# The published chart installs the image that is published with it.
package_chart() {
	local values=$work/chart/values.yaml
	cp -RL deploy/helm/ringraft "$work/chart"
	sed -i -E "s|^(  repository:) ringraft\b|\1 $registry/ringraft|" "$values"
	if ! grep -qF "repository: $registry/ringraft" "$values"; then
		echo "the chart's image.repository is no longer ringraft: adapt $0" >&2
		exit 1
	fi
	helm package "$work/chart" --version "$version" --app-version "$version" --destination dist
}

# write_sbom lists the Debian packages and Go modules of one architecture. Both images have the same files.
write_sbom() {
	local arch=$1
	skopeo --insecure-policy --override-arch "$arch" copy --quiet oci-archive:dist/image.tar "oci:$work/$arch"
	SYFT_CHECK_FOR_APP_UPDATE=false syft scan --quiet "oci-dir:$work/$arch" --source-name "$registry/ringraft" --source-version "$version" \
		--output "spdx-json=dist/ringraft-linux-$arch.spdx.json"
}

# The chart comes last, so that nobody installs it before its image is there. As in Docker, only loopback needs no TLS.
push() {
	local copy=(skopeo --insecure-policy copy --quiet --all --preserve-digests --retry-times 3) helm_flags=()
	if [[ $registry =~ ^(localhost|127\.0\.0\.1)(:[0-9]+)?(/|$) ]]; then
		copy+=(--dest-tls-verify=false)
		helm_flags+=(--plain-http)
	fi
	"${copy[@]}" oci-archive:dist/image.tar "docker://$registry/ringraft:$version"
	echo "Pushed: $registry/ringraft:$version"
	"${copy[@]}" oci-archive:dist/image-redis.tar "docker://$registry/ringraft:$version-redis"
	echo "Pushed: $registry/ringraft:$version-redis"
	helm push "${helm_flags[@]}" "dist/ringraft-$version.tgz" "oci://$registry/charts"
}

package_chart
for arch; do
	write_sbom "$arch"
done
(cd dist && sha256sum LICENSE NOTICE THIRD_PARTY_LICENSES image* ringraft* >SHA256SUMS)
push
