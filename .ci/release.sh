# shellcheck shell=bash
# For the checks that compare with release 1.0.0. They source this file in the repository's root.

release=b84eec65
# Tools and results are kept outside of the tree, where Go and gofmt do not find their files.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ringraft
mkdir -p "$cache"

if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
	echo "$0 needs commit $release, release 1.0.0: run it in a git clone, and in a shallow one run \"git fetch --unshallow\" first" >&2
	exit 1
fi
