package import BinaryCodec

/// A problem that a node reports about itself. Programs read only the code.
package struct NodeCondition: Hashable, Sendable {
  package var code: HealthCode
  /// The evidence, for people. It completes a sentence that starts with the node's name. Every user
  /// can read it, so it must not contain a key, a value, a user name or the path of a health check.
  package var message: String

  package init(_ code: HealthCode, _ message: String) {
    (self.code, self.message) = (code, message)
  }

  package init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    code = HealthCode(name: try reader.readText(limit: Limits.name))
    message = StatusPhrase.withoutNames(try reader.readText(limit: Limits.name))
  }

  package func write(to writer: inout ByteWriter) {
    writer.write(text: code.rawValue)
    writer.write(text: message.clipped(to: Limits.name))
  }
}

extension NodeStatus {
  package func condition(_ code: HealthCode) -> NodeCondition? {
    conditions.first { $0.code == code }
  }

  package func has(_ code: HealthCode) -> Bool { condition(code) != nil }

  /// Whether the node is reachable and its disk can store log entries.
  package var canStore: Bool { reachable && !has(.diskFull) && !has(.diskHung) && !has(.filesLost) }

  package var refusesClients: Bool { has(.certificateInvalid) || has(.clientsClosed) }

  package var isOutOfSpace: Bool { has(.diskFull) || has(.memoryFull) }

  /// Whether the node counts toward a quorum, also during a membership change.
  package var isVoter: Bool { memberStatus == .voter || memberStatus == .leaving }
}
