#!/usr/bin/env bash
# The first process of a host (hosts.py), in new namespaces and in the folder of host_files.py.
# Prints its process id as the test sees it, and becomes systemd.
set -euo pipefail

[ $$ = 1 ]
name=$1 address=$2 link=$3
# /proc is still the test's.
read -r pid _ </proc/self/stat
bridge_namespace=/proc/1/ns/net

hostname "$name"
# The MAC address follows the IP address, so that the other hosts' ARP caches stay right when a host is replaced.
IFS=. read -ra bytes <<<"$address"
ip link add eth0 up address "2:0$(printf :%x "${bytes[@]}")" type veth peer name "$link" netns $bridge_namespace
nsenter --net=$bridge_namespace ip link set "$link" master bridge0 up
ip address add "$address/8" dev eth0
ip link set lo up

mount --bind root root
mount -t overlay -o lowerdir=/usr,upperdir=upper,workdir=work none root/usr
cd root
mkdir -p usr/local
mount -t proc none proc
mount -o bind,ro proc/sys proc/sys
mount -t sysfs -o ro none sys
mount -t cgroup2 none sys/fs/cgroup
mount -t tmpfs -o mode=755 none run
mount -t tmpfs -o mode=755 none dev
cp -a /dev/{null,zero,full,random,urandom,tty} dev
mkdir dev/pts
mount -t devpts -o ptmxmode=666 none dev/pts
ln -s pts/ptmx dev

pivot_root . .
umount --lazy .
cd /
echo "$pid"
exec /init >&2
