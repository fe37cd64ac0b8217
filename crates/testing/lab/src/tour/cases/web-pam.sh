#!/bin/sh
# SPDX-License-Identifier: GPL-2.0-or-later
# Logs in to the packaged web unit. A PAM module updates a file in each place where real ones keep secrets and counters.
set -eu
files='/root/.factor /home/factor /etc/factor /usr/local/etc/factor /var/lib/factor /run/factor'
for file in $files; do echo secret > "$file"; done
install /dev/stdin /usr/local/bin/factor << END
#!/bin/sh -e
for file in $files; do
    grep -q secret \$file
    echo used > \$file.new
    mv \$file.new \$file
done
END
cp /etc/pam.d/systole /run/systole.pam
trap 'systemctl stop systole-web; mv /run/systole.pam /etc/pam.d/systole' EXIT
echo 'auth required pam_exec.so /usr/local/bin/factor' >> /etc/pam.d/systole
echo root:lab-only | chpasswd
systemctl start systole-web
curl --silent --show-error --fail --retry 30 --retry-delay 1 --retry-connrefused --header 'Content-Type: application/json' \
    --data '{"user":"root","password":"lab-only"}' http://127.0.0.1:7631/api/v1/session
for file in $files; do grep -q used "$file"; done
