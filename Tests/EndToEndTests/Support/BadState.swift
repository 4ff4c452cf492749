import ClusterHarness
import Glibc
import KeyValueClient
import Testing

/// One way for a cluster to be unwell, with the cause that `kvctl doctor` must name first.
struct BadState: Sendable, CustomTestStringConvertible {
  let testDescription: String
  let cause: String
  /// The verdicts that are right. Some faults leave a choice, such as whether a leader resigns.
  let verdicts: [String]
  let inflict: @Sendable (SecureSite) async throws -> Void

  init(
    _ name: String, _ cause: String, _ verdicts: String...,
    inflict: @escaping @Sendable (SecureSite) async throws -> Void
  ) {
    (testDescription, self.cause, self.verdicts, self.inflict) = (name, cause, verdicts, inflict)
  }

  static let all = processes + network + disks + settings + addresses

  private static let processes: [Self] = [
    Self("a follower is killed", "node_stopped", "degraded") { try $0.cluster.kill(3) },
    Self("a follower is frozen", "node_unreachable", "degraded") {
      try $0.cluster.signal(3, SIGSTOP)
    },
    Self("two voters are frozen", "node_unreachable", "no_quorum") {
      for id in [2, 3] { try $0.cluster.signal(id, SIGSTOP) }
    },
    Self("one voter restarts alone", "node_stopped", "no_quorum") {
      $0.cluster.killAll()
      try $0.start(2)
    },
    Self("a node's configuration is invalid", "config_invalid", "degraded") {
      try $0.cluster.kill(3)
      try await $0.require("echo 'profle: wan' >>\($0.cluster.configuration(3))")
    },
    Self("another program has a node's port", "port_in_use", "degraded") {
      try $0.cluster.kill(3)
      try $0.background("python3 -m http.server --bind \($0.cluster.host) 7393")
    },
    Self("all nodes are at their memory limit", "memory_full", "writes_limited") {
      try $0.start(1, 2, 3, flags: "--memory-limit 1MiB")
    },
    Self("a node is drained", "drained", "degraded") { try await $0.require("kvctl node drain 3") },
  ]

  private static let network: [Self] = [
    Self("one peer port is closed", "peer_unreachable", "degraded") {
      try await $0.drop("tcp dport 7393")
    },
    Self("all peer ports are closed", "peer_unreachable", "no_quorum") {
      try await $0.drop("tcp dport 7391-7393")
    },
    Self("one follower cannot reach the other", "link_down", "degraded") {
      try await $0.drop("meta skgid 2 tcp dport 7393")
    },
    Self("a client port is closed to a member", "port_closed", "healthy") {
      try await $0.drop("meta skgid 2 tcp dport 7383")
    },
    Self("large packets are lost", "path_mtu", "degraded") {
      try await $0.drop("tcp dport 7393 meta length gt 8000", hook: "input")
    },
  ]

  private static let disks: [Self] = [
    Self("a disk is nearly full", "disk_low", "degraded") {
      try await $0.shrinkDisk(of: 3, megabytes: 250)
    },
    Self("one disk is full", "disk_full", "degraded") {
      try await $0.shrinkDisk(of: 3, megabytes: 200)
      try await $0.fillDisks()
    },
    Self("all disks are full", "disk_full", "cannot_write", "no_leader") {
      for id in 1...3 { try await $0.shrinkDisk(of: id, megabytes: 200) }
      try await $0.fillDisks()
    },
    Self("a disk is slow", "disk_slow", "degraded") { try $0.delaySyncs(of: 3, by: "120ms") },
    Self("two disks hang", "disk_hung", "cannot_write", "no_leader") {
      for id in [2, 3] { try $0.delaySyncs(of: id, by: "600s") }
    },
    Self("a corrupt entry blocks the election", "log_corrupt", "no_leader") { site in
      _ = try await site.cluster.stop(2)
      try await site.retry("kvctl put app/a 1 && kvctl put app/b 2")
      for id in [3, 1] { _ = try await site.cluster.stop(id) }
      let corruptor = DiskCorruptor(cluster: site.cluster, node: 1)
      try #require(try await corruptor.corruptRecords(newest: 2) { _ in true } > 0)
      try site.start(1, 2)
    },
    Self("backups fail", "backup_failing", "degraded") {
      try await $0.require("mkdir backups")
      try $0.start(3, flags: "--backup-to \($0.scratch)/backups --backup-command /bin/false")
    },
  ]

  private static let settings: [Self] = [
    Self("the voters' settings differ", "settings_differ", "degraded") {
      try $0.start(3, flags: "--history-keep 1h")
    },
    Self("a clock is behind", "clock_skew", "degraded") { site in
      let library = try await site.require("printf %s /usr/lib/*/faketime/libfaketimeMT.so.1")
      // jemalloc deadlocks with libfaketime, so the allocator of libc must come first.
      try site.start(
        3,
        variables: [
          "LD_PRELOAD=\(library):libc.so.6:libstdc++.so.6", "FAKETIME=-20",
          "FAKETIME_DONT_FAKE_MONOTONIC=1",
        ])
    },
    Self("a certificate expires soon", "certificate_expiring", "degraded") {
      try await $0.useCertificate(lifetime: "+5 days")
    },
    Self("the certificate has expired", "certificate_invalid", "clients_refused") {
      try await $0.useCertificate(lifetime: "+4 sec")
    },
    Self("a new key file is invalid", "tls_reload_failed", "degraded") {
      try await $0.useCertificate(lifetime: "+60 days")
      try await $0.retry("kvctl status | grep 'can lose 1'")
      try await $0.require("truncate -s 100 own.key")
    },
  ]

  private static let addresses: [Self] = [
    Self("another program has the VIP", "vip_lacking", "vip_down") { site in
      site.cluster.killAll()
      try site.background("python3 -m http.server --bind \(site.cluster.vip.host) 7379")
      try await site.retry("curl -s --noproxy '*' \(site.cluster.vip)")
      try site.start(1, 2, 3)
    },
    Self("a service fails its check", "address_down", "address_down") { site in
      try await site.startGuard()
      try site.start(1, flags: site.guardFlags)
      try await site.retry("kvctl address add 10.77.0.50 --check tcp://127.0.0.1:9 --yes")
    },
  ]
}
