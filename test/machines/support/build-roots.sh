#!/usr/bin/env bash
# build-roots.sh image|guest DIRECTORY: makes a Debian root file system for the labs, as root. `image` stands in for
# node:26-slim, and `guest` has a kernel, systemd and Docker. What the directory already has is kept.
set -euo pipefail
kind=$1
cd "$2"
export DEBIAN_FRONTEND=noninteractive

if [[ ! -d base ]]; then
  rm -rf unfinished
  eatmydata debootstrap --variant=minbase --include=libstdc++6,libatomic1 trixie unfinished
  chroot unfinished apt-get clean
  mv unfinished base
fi
[[ -d $kind ]] && exit

rm -rf unfinished
cp -a base unfinished
cp "$(command -v node)" unfinished/usr/local/bin/node

case $kind in
  image)
    npm=$(dirname "$(readlink -f "$(command -v npm)")")/..
    mkdir -p unfinished/usr/local/lib/node_modules unfinished/etc/ssl/certs
    cp -a "$npm" unfinished/usr/local/lib/node_modules/npm
    ln -s ../lib/node_modules/npm/bin/npm-cli.js unfinished/usr/local/bin/npm
    # The build trusts the authorities that this host trusts.
    cp /etc/ssl/certs/ca-certificates.crt unfinished/etc/ssl/certs/
    chroot unfinished useradd --uid 1000 --user-group --create-home node
    ;;
  guest)
    # Installing must start no daemon on the host.
    printf '#!/bin/sh\nexit 101\n' >unfinished/usr/sbin/policy-rc.d
    chmod +x unfinished/usr/sbin/policy-rc.d
    echo force-unsafe-io >unfinished/etc/dpkg/dpkg.cfg.d/lab
    # A small initrd is quick to unpack under emulation.
    mkdir -p unfinished/etc/initramfs-tools/conf.d
    printf 'MODULES=list\nCOMPRESS=gzip\n' >unfinished/etc/initramfs-tools/conf.d/lab
    printf '%s\n' virtio_pci virtio_blk ext4 >unfinished/etc/initramfs-tools/modules
    chroot unfinished apt-get install --yes --quiet --no-install-recommends -o Dpkg::Options::=--force-confold \
      linux-image-amd64 systemd-sysv udev dbus sudo procps curl openssl iproute2 iptables \
      docker.io docker-cli docker-compose e2fsprogs xfsprogs
    chroot unfinished apt-get clean
    systemctl --root unfinished disable docker containerd apt-daily.timer apt-daily-upgrade.timer
    ;;
esac
mv unfinished "$kind"
