# SPDX-License-Identifier: GPL-2.0-or-later
# Run on each machine once: its writers are to write now, and whenever it has booted.
cat > /etc/systemd/system/fire.service << 'END'
[Service]
ExecStart=/bin/sh /lab/fire/writers
[Install]
WantedBy=multi-user.target
END
systemctl daemon-reload
systemctl enable --now fire
