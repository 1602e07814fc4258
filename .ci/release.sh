# shellcheck shell=bash
# For the checks that compare with releases. They source this file in the repository's root.

# 1.0.0, 1.1.0, 1.2.0, 1.2.1, 1.3.0, 1.3.1, 1.4.0 and 1.5.0. The newest is last.
releases=(b84eec65 23447685 8d108540 ffa108f8 e0f8e567 a3bbd3d4 3d586fab 8ddec087)
# The packages that the user docs show.
# shellcheck disable=SC2034 # the scripts that source this file use it
documented='client|cache|queue|saga|reconcile|server|rule'
# Tools and results are kept outside of the tree, where Go and gofmt do not find their files.
cache=${XDG_CACHE_HOME:-$HOME/.cache}/ringraft
mkdir -p "$cache"

for release in "${releases[@]}"; do
	if ! git cat-file -e "$release^{commit}" 2>/dev/null; then
		echo "$0 needs the released commit $release: run it in a git clone, and in a shallow one run \"git fetch --unshallow\" first" >&2
		exit 1
	fi
done
