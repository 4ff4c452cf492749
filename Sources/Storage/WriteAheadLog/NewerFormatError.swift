package import BinaryCodec
package import RaftTypes

/// Intact data that only a later release can interpret.
///
/// A reader must stop at such data. Applying it could give another state than its writer had, and
/// skipping it like corrupt data would drop acknowledged writes.
package struct NewerFormatError: Error, Equatable, Sendable, CustomStringConvertible {
  package static let remedy = "use the release of Quoin that wrote it, or a later one"

  package let finding: String

  /// - Parameter feature: what the data uses, such as "feature level 9".
  package init(feature: String) { self.init(finding: "\(feature) is unknown to this release") }

  private init(finding: String) { self.finding = finding }

  /// Nil if this build can apply `entry` and those after it.
  package init?(_ entry: Entry) {
    guard case .level(let level) = entry.payload, level > .newest else { return nil }
    self.init(feature: "feature \(level)")
  }

  /// - Parameter error: the failure to decode entries whose checksum was valid. That rules out disk
  ///   corruption.
  package init(_ error: BinaryDecodingError) {
    if case .unknown(let field, let value) = error {
      self.init(feature: "\(field) \(value)")
    } else {
      self.init(feature: "the encoding of an entry (\(error))")
    }
  }

  /// Nil if `error` has another cause.
  package init?(_ error: LogError) {
    if case .unsupportedVersion(_, let found, _) = error {
      self.init(feature: "format version \(found)")
    } else if case .damaged(let report) = error, report.isNewerFormat {
      self.init(finding: report.finding)
    } else {
      return nil
    }
  }

  package var description: String { "\(finding); \(Self.remedy)" }

  package func report(path: String, offset: Int = 0) -> CorruptionReport {
    CorruptionReport(path: path, offset: offset, finding: finding, remedy: Self.remedy)
  }
}

extension CorruptionReport {
  /// Whether the data is intact, and only this build cannot read it.
  package var isNewerFormat: Bool { remedy == NewerFormatError.remedy }
}
