# shellcheck shell=sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Downloads the packages in the arguments into an image, for the page to install: the machines have no way out.

apt-get update -q
apt-get install -qy --download-only "$@"
echo 'APT::Get::Assume-Yes "true"; DPkg::Options { "--force-unsafe-io"; };' > /etc/apt/apt.conf.d/90lab
