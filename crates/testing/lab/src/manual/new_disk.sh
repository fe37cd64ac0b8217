# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Discards all that a machine has written, by mounting its root with an empty upper layer. $0 is the machine's folder.

cd "$0" || exit
options=$(findmnt --noheadings --output FS-OPTIONS --mountpoint "$0/root")
hosts=$(cat root/etc/hosts)
umount --recursive root
rm -r upper work
mkdir upper work
mount -t overlay overlay -o "$options" root
echo "$hosts" > root/etc/hosts
