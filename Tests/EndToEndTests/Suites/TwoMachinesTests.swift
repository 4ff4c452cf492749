import Testing

extension EndToEnd {
  @Suite(
    "Two machines share an address that needs no quorum",
    .enabled(if: NetworkHost.isSupported, NetworkHost.skipReason))
  struct TwoMachinesTests {
    /// Two hosts with TLS and authentication on the bridge. `k N` runs kvctl as root on host N.
    private static let hosts = """
      mkdir -m 755 programs; printf '#!/bin/sh\\necho $1 $QUOIN_FENCING_TOKEN >>%s\\n' \
        "$PWD/hooks" >programs/hook; chmod 755 programs/hook
      export QUOIN_ADDRESSES_NETWORKS=10.77.0.0/24 QUOIN_ADDRESSES_PROGRAMS=$PWD/programs
      on() { nsenter --net=/run/netns/h$1 "${@:2}"; }
      k() { on $1 kvctl "${@:2}" --endpoints 10.77.0.1$1:7379; }
      holds() { on $1 ip -o address | grep -q ' 10.77.0.80/'; }
      only() { holds $1 && ! holds $((3 - $1)); }
      for n in 1 2; do
        ip netns add h$n; ip link add v$n up master eth0 type veth peer eth0 netns h$n
        on $n sh -c "ip link set lo up; ip link set eth0 up
          ip address add 10.77.0.1$n/24 dev eth0"
      done
      boot() {
        nsenter --net=/run/netns/h$1 vipguard --socket /run/g$1 --networks 10.77.0.0/24 2>>log &
        guard[$1]=$!
        QUOIN_VIP_GUARD=/run/g$1 nsenter --net=/run/netns/h$1 kvnode \
          --config d$1/n$1/node.yaml 2>>log & node[$1]=$!
      }
      off() {
        kill -KILL ${node[$1]} ${guard[$1]}; wait ${node[$1]} ${guard[$1]} || true
        on $1 ip address flush to 10.77.0.80
      }
      on 1 kvctl cluster init --machine 10.77.0.11 --machines 2 --data d1 >first; boot 1
      within k 1 put a 1
      on 2 kvctl member join "$(grep -oP 'kvnode join \\K\\S+' first)" --data d2 --detach
      kvctl cluster down --data d2; boot 2
      within k 1 address add 10.77.0.80 --name web --nodes 1,2 --quorum optional --hook hook
      covered() { k 1 address ls -o json | tr -d ' \\n' | grep -q '"hosts":.1,2.,"may_fail":1'; }
      within covered; k 1 address move web --to 1; within only 1; sleep 1

      """

    @Test("either serves alone, says so, and an operator can move the address")
    func failover() async throws {
      try await Cluster.expectOnMachine(
        Self.hosts + """
          off 1; within only 2
          fails 'held by node 2 without a quorum' k 2 address ls --timeout 1s
          fails 'held by node 2 without a quorum' k 2 status
          fails no-quorum k 2 address history web --timeout 1s
          k 2 address release web; never holds 2; k 2 address take web; holds 2
          off 2; boot 1; within only 1
          boot 2; within covered; only 1
          k 2 address take web; within only 2
          within eval 'k 1 address history web | tail -1 | grep " 2 .*segment"'
          grep claim hooks | cut -d' ' -f2 | sort -cnu
          """)
    }

    @Test("a partition is recorded, and leaving the mode waits for a host that is off")
    func partition() async throws {
      try await Cluster.expectOnMachine(
        Self.hosts + """
          ip link set v2 nomaster; within holds 2; holds 1
          ip link set v2 master eth0; within only 1
          within eval 'k 1 address history web | grep " 2 .*second-holder"'
          fails 'cannot be pinned' k 1 address pin web
          fails 'optional with a unit' k 1 address set web --unit haproxy
          within covered; k 1 member demote 2; off 2; claims=$(grep -c claim hooks)
          fails 'node 2 may take' k 1 address set web --quorum required --timeout 3s
          k 1 address ls | grep 'waits for node 2'
          boot 2; within eval '! k 1 address ls -o json | grep \\"hosts'
          only 1; test $(grep -c claim hooks) = $claims; test ! -e d2/n2/claims/10.77.0.80.pinned
          off 1; never holds 2
          """)
    }
  }
}
