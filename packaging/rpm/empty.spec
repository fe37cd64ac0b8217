# SPDX-License-Identifier: GPL-2.0-or-later
#
# An empty package for installers and checks that run "rpm -q NAME", which no Provides satisfies. `cargo xtask rpm` defines
# empty_name, and what systole.spec names.

Name:           %{empty_name}
# Puts it above the versions that systole obsoletes.
Epoch:          1
Version:        %{pacemaker_version}
Release:        %{revision}.systole%{dist}
Summary:        Pacemaker's package name, for hosts that run Systole
License:        GPL-2.0-or-later
BuildArch:      noarch
Requires:       systole >= 0.2.0

%description
Has no files. Remove it before going back to the distribution's Pacemaker.

%files
