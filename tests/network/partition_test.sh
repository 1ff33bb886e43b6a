#!/usr/bin/env bash
# Runs three nodes in three network namespaces, with nftables between them. For longer:
#
#   bazel run --config=opt //tests/network:partition_test -- --seconds 1800
#
# It needs no root, but a system that lets users create namespaces, and the packages iproute2 and
# nftables. Without them it is skipped.
set -euo pipefail

export PATH=$PATH:/usr/sbin:/sbin
run=$PWD/tests/network/partition_run
node=$PWD/node/node

skip() {
  echo "SKIPPED: $*"
  exit 0
}
for command in ip nft unshare; do
  command -v $command >/dev/null || skip "$command is not installed (packages iproute2, nftables and util-linux)"
done
unshare --user --map-root-user --net --mount true 2>/dev/null || skip 'this system does not allow network namespaces'

# Everything in here is gone when its last process has ended.
in_namespaces() {
  mount -t tmpfs tmpfs /run # where ip keeps the names of namespaces
  ip link set lo up
  ip link add bridge type bridge
  ip address add 10.7.0.254/24 dev bridge
  ip link set bridge up
  for i in 1 2 3; do
    ip netns add n$i
    ip link add veth$i type veth peer name eth0 netns n$i
    ip link set veth$i master bridge up
    ip -n n$i address add 10.7.0.$i/24 dev eth0
    ip -n n$i link set eth0 up
    ip -n n$i link set lo up
    ip netns exec n$i nft 'add table ip faults; add chain ip faults input { type filter hook input priority 0; }'
  done
  exec "$run" --node="$node" "$@"
}
export run node
export -f in_namespaces
exec unshare --user --map-root-user --net --mount --pid --fork --kill-child \
  bash -euo pipefail -c 'in_namespaces "$@"' in_namespaces "$@"
