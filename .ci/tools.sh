# shellcheck shell=bash
# For the scripts that install pinned tools.

# need PROGRAM VERSION [PACKAGE=VERSION...] puts a tool from conda-forge into the PATH. Without micromamba, it must be there already.
need() {
	local name=$1 dir=${XDG_CACHE_HOME:-$HOME/.cache}/ringraft/$1-$2 specs=("${@:3}")
	if [ ! -e "$dir/installed" ] && command -v micromamba >/dev/null; then
		rm -rf "$dir"
		micromamba create -q -y -p "$dir" -c conda-forge "${specs[@]:-$name=$2}" >&2
		touch "$dir/installed"
	fi
	PATH=$dir/bin:$PATH
	command -v "$name" >/dev/null || { echo "$name is missing: install version $2, or micromamba" >&2 && exit 1; }
}

need_publishing_tools() {
	need skopeo 1.22.0
	need syft 1.44.0
	need helm 4.2.0 kubernetes-helm=4.2.0
}
