#!/bin/sh
# Runs before the package is installed or updated. An update replaces a ringraft.env that was never edited.
# That must not turn Sentinel on, which would shut out clients in cluster mode. installed.sh sees to it.
set -e
settings=/etc/ringraft/ringraft.env
if [ -f "$settings" ] && ! grep -q '^RINGRAFT_SENTINEL=' "$settings"; then
	: >/etc/ringraft/.without-sentinel
fi
