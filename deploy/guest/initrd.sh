#!/usr/bin/busybox sh
# shellcheck shell=dash
# The first program of the guest. It opens the root file system under the hash on the kernel's command line, which
# the firmware has measured. If it fails, the kernel panics.
set -eu

busybox mount -t devtmpfs devtmpfs /dev
exec < /dev/null > /dev/null 2>&1
busybox mount -t proc proc /proc
busybox mount -t sysfs sysfs /sys

# A module for a feature that this processor lacks refuses to load.
while read -r module; do
    busybox insmod "$module" || true
done < /modules

# The host may offer any disks. Only one that matches the hash opens, and a changed block of it stops the guest.
open_root() {
    for hashes in /dev/vd?3 /dev/nvme*p3; do
        DM_DISABLE_UDEV=1 veritysetup open --panic-on-corruption "${hashes%3}2" root "$hashes" "${roothash:?}" && return
    done
    return 1
}
until open_root; do
    busybox sleep 1
done

busybox mount -t erofs -o ro /dev/dm-0 /root
exec busybox switch_root /root /usr/lib/mythos/init
