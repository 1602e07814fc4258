#!/usr/bin/env bash
# build.sh VERSION ARCH... builds the Dockerfile without a daemon or a registry. make image calls it.
# It takes the programs from dist, and writes the OCI archives dist/image.tar and dist/image-redis.tar.
set -euo pipefail
umask 022
cd "$(dirname "$0")/../.."
# shellcheck source=.ci/tools.sh
. .ci/tools.sh

version=$1
shift
if [ $# -eq 0 ]; then
	echo "the image needs a Linux platform: add one to PLATFORMS, such as linux/amd64" >&2
	exit 2
fi
# Buildah does not start without netavark, and does not look for it where conda-forge puts it.
need buildah 1.43.0 buildah=1.43.0 netavark=1.17.2
CONTAINERS_HELPER_BINARY_DIR=$(dirname "$(command -v buildah)")/../lib/podman
export CONTAINERS_HELPER_BINARY_DIR
work=$(mktemp -d)
trap 'chmod -R u+w "$work"; rm -rf "$work"' EXIT
# With one time for all files, the two images share their layers.
timestamp=$(git log -1 --format=%ct 2>/dev/null || date +%s)
# Buildah needs a policy for signatures. It copies only the images that it has built here.
echo '{"default": [{"type": "insecureAcceptAnything"}]}' >"$work/policy.json"

buildah() { command buildah --root "$work/storage" --runroot "$work/run" --storage-driver vfs "$@"; }

# archive TARGET FILE TAG writes an image under the full name that Kubernetes gives to ringraft:TAG.
archive() {
	rm -f "$2"
	buildah manifest push --quiet --all --signature-policy "$work/policy.json" "localhost/$1" "oci-archive:$2:docker.io/library/ringraft:$3"
	echo "$2"
}

for arch; do
	install -D "dist/ringraft-linux-$arch" "$work/$arch/ringraft"
	deploy/docker/rootfs.sh "$arch" "$work/$arch/rootfs"
	for target in default redis; do
		buildah build --quiet --pull=never --signature-policy "$work/policy.json" --timestamp "$timestamp" \
			--build-context "build=$work/$arch" --label "org.opencontainers.image.version=$version" \
			--platform "linux/$arch" --target $target --manifest localhost/$target --file deploy/docker/Dockerfile . >/dev/null
	done
done
archive default dist/image.tar "$version"
archive redis dist/image-redis.tar "$version-redis"
