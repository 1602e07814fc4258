#!/usr/bin/env bash
# Unpacks the rig's programs into the user's cache directory. It installs nothing on the host.
set -euo pipefail
# shellcheck source=integration/kubernetes/rig/lib.sh
. "$(dirname "$0")/lib.sh"

[ ! -e "$tools/installed" ] || exit 0
rm -rf "$tools"
mkdir -p "$tools"/{bin,debs}

micromamba create -q -y -p "$tools/conda" -c conda-forge kubernetes-{server,node,client}="$kubernetes_version" kubernetes-helm=4.2.0 coredns

packages=(etcd-server containerd runc containernetworking-plugins busybox-static
	iptables libxtables12 libip4tc2 libip6tc2 libnfnetlink0 libnetfilter-conntrack3)
cd "$tools/debs"
apt-get download -qq "${packages[@]}" || { apt-get update -q && apt-get download -qq "${packages[@]}"; }
for package in ./*.deb; do
	dpkg -x "$package" "$tools/debian"
done
cd "$tools"
rm -r debs

libraries=$(dirname "$(find "$tools/debian" -type d -name xtables)")
for name in iptables{,-save,-restore}; do
	cat >"bin/$name" <<END
#!/bin/sh
LD_LIBRARY_PATH='$libraries' XTABLES_LIBDIR='$libraries/xtables' exec '$tools/debian/usr/sbin/xtables-legacy-multi' $name "\$@"
END
	chmod +x "bin/$name"
done
touch installed
