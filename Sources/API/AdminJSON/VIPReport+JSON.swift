package import ClientProtocol
internal import RaftTypes

extension VIPReport: ParsedJSONRecord {
  package static var blank: Self { Self() }
  package static let fields: [JSONField<Self>] = [
    JSONField("mode", \.mode).typed("VIPMode"), .init("endpoints", \.endpoints),
    .init("interface", \.interface), JSONField("tier", \.tier).typed("VIPTier"),
    .init("remark", \.remark), .init("hardware", \.hardware), .init("holds") { $0.heldTerm != nil },
    .init("held_term", \.heldTerm), .init("lease_left_ms", \.leaseLeftMilliseconds),
    .init("announced_ms_ago", \.announcedMillisecondsAgo), .init("conflicts", \.conflicts),
    .init("last_conflict", \.lastConflict),
  ]
}

extension VIPReport.Conflict: ParsedJSONRecord {
  package static var schema: JSONSchema { .named("VIPConflict") }
  package static var blank: Self { Self(hardware: "", millisecondsAgo: 0) }
  package static let fields: [JSONField<Self>] = [
    .init("hardware", \.hardware), .init("ms_ago", \.millisecondsAgo),
  ]
}

extension VIPReport.Mode: ParsedJSONName { package static var unrecognized: Self { .none } }
extension FencingTier: ParsedJSONName { package static var unrecognized: Self { .none } }
