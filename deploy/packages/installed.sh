#!/bin/sh
# Runs after the package was installed or updated.
set -e
if command -v systemd-sysusers >/dev/null; then
	systemd-sysusers ringraft.conf
elif ! getent passwd ringraft >/dev/null; then
	useradd --system --home-dir /var/lib/ringraft --shell /usr/sbin/nologin ringraft
fi
if [ -f /etc/ringraft/.without-sentinel ]; then # see installing.sh
	sed -i --follow-symlinks 's/^RINGRAFT_SENTINEL=/#&/' /etc/ringraft/ringraft.env
	rm /etc/ringraft/.without-sentinel
fi
chgrp ringraft /etc/ringraft/ringraft.env
if [ -d /run/systemd/system ]; then
	systemctl daemon-reload
	systemctl try-restart ringraft.service || echo "ringraft: the node has not started; upgrade no other node until it runs" >&2
fi
