import CProcess
import NodeConfig

/// Reads `io.threads`.
enum IOThreadCount {
  /// Never zero, because TLS handshakes would then run on the replica thread.
  static let allowed = 1...64
  /// The replica thread saturates before this many I/O threads do.
  static let largestDefault = 8

  static func read(_ values: ConfigurationValues) throws(ConfigurationError) -> Int {
    guard let text = values[.ioThreads], text != "auto" else {
      return automatic(cores: min(Int(process_count_cores()), CgroupLimits().cores ?? .max))
    }
    guard let count = Int(text), allowed.contains(count) else {
      throw .invalidValue(
        .ioThreads, text, "auto, or a number from \(allowed.lowerBound) to \(allowed.upperBound)")
    }
    return count
  }

  /// Leaves one core to the replica thread.
  static func automatic(cores: Int) -> Int { min(max(cores - 1, 1), largestDefault) }
}
