internal import Determinism
internal import RaftTypes

/// One field of `NodeProcessInfo`. The JSON writer, its parser, the OpenAPI schema and the peers'
/// format are derived from `all`.
package struct NodeInfoField: Sendable {
  /// The raw value is the type in JSON Schema.
  package enum Kind: String, Sendable { case string, integer, number, boolean }

  package let name: StaticString
  package let kind: Kind
  /// The field's key in `node.yaml`, if voters must agree on it.
  package private(set) var setting: String?
  /// Returns the value as text, or nil to omit it.
  package let read: @Sendable (NodeProcessInfo) -> String?
  /// Parses the result of `read`. An invalid value counts as unreported.
  package let write: @Sendable (inout NodeProcessInfo, String) -> Void

  package static let all: [Self] = [
    Self(name: "host", kind: .string, read: { $0.host }, write: { $0.host = $1 }),
    Self(name: "version", kind: .string, read: { $0.version }, write: { $0.version = $1 }),
    Self(
      name: "uptime_seconds", kind: .integer, read: { "\($0.uptimeSeconds)" },
      write: { $0.uptimeSeconds = UInt64($1) ?? 0 }),
    integer("backup_age_seconds", \.backupAgeSeconds),
    integer("certificate_seconds_left", \.certificateSecondsLeft),
    flag("witness", \.isWitness),
    Self(
      name: "lag_seconds", kind: .number,
      read: { $0.lagMilliseconds.map { "\(Double($0) / 1000)" } },
      write: { info, text in
        // `rounded()` needs libm, which a program without Foundation does not link.
        info.lagMilliseconds = Double(text).flatMap {
          (0..<1e15).contains($0) ? UInt64($0 * 1000 + 0.5) : nil
        }
      }),
    flag("preferred_leader", \.isPreferredLeader),
    flag("no_service_addresses", \.servesNoAddresses),
    Self(
      name: "failed_links", kind: .string,
      read: { info in
        let ids = info.failedLinks.map { "\($0.number)" }
        return ids.isEmpty ? nil : ids.joined(separator: ",")
      },
      write: {
        $0.failedLinks = $1.split(separator: ",").compactMap { UInt64($0).map(NodeID.init) }
      }),
    Self(
      name: "slow_links", kind: .string,
      read: { info in
        let links = info.slowLinks.map { "\($0.number)=\($1.text)" }
        return links.isEmpty ? nil : links.joined(separator: ",")
      },
      write: { info, text in
        for parts in text.split(separator: ",").map({ $0.split(separator: "=") }) {
          guard parts.count == 2, let peer = UInt64(parts[0]) else { continue }
          info.slowLinks[NodeID(peer)] = LinkProblem(text: parts[1])
        }
      }),
    integer("disk_sync_microseconds", \.syncMicroseconds),
    integer("scheduling_delay_microseconds", \.schedulingDelayMicroseconds),
    integer("cpu_percent", \.cpuPercent),
    flag("avoided", \.isAvoided),
    integer("disk_free_bytes", \.diskFreeBytes),
    integer("memory_bytes", \.memoryBytes),
    integer("memory_limit_bytes", \.memoryLimitBytes),
    integer("clock_offset_seconds", \.clockOffsetSeconds),
    setting("vip_address", "vip.address", \.vipAddress),
    setting("profile", "profile", \.profile),
    setting("history_keep", "history.keep", \.history),
    setting("reads_lease", "reads.lease", \.leaseReads),
    setting("health_moves", "health.moves", \.healthMoves),
    setting("tls_clients", "tls.clients", \.clientTLS),
    setting("tls_members", "tls.members", \.memberTLS),
  ]

  /// The fields that nodes exchange: `all`, plus those that name users and so are hidden from
  /// clients.
  static let forPeers =
    all + [
      Self(
        name: "bare_duration_senders", kind: .string, read: { $0.unitlessDurationClients },
        write: { $0.unitlessDurationClients = $1 })
    ]

  package static func named(_ name: String) -> Self? {
    forPeers.first { $0.name.description == name }
  }

  private static func integer<Value: FixedWidthInteger & Sendable>(
    _ name: StaticString, _ path: any WritableKeyPath<NodeProcessInfo, Value?> & Sendable
  ) -> Self {
    Self(
      name: name, kind: .integer, read: { $0[keyPath: path]?.description },
      write: { $0[keyPath: path] = Value($1) })
  }

  private static func flag(
    _ name: StaticString, _ path: any WritableKeyPath<NodeProcessInfo, Bool> & Sendable
  ) -> Self {
    Self(
      name: name, kind: .boolean, read: { $0[keyPath: path] ? "true" : nil },
      write: { $0[keyPath: path] = $1 == "true" })
  }

  private static func setting(
    _ name: StaticString, _ key: String,
    _ path: any WritableKeyPath<NodeProcessInfo, String?> & Sendable
  ) -> Self {
    Self(
      name: name, kind: .string, setting: key, read: { $0[keyPath: path] },
      write: { $0[keyPath: path] = $1 })
  }
}
