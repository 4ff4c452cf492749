/// The memory that counts against a node's `memory.limit`, and that limit.
package struct MemoryUse: Hashable, Sendable {
  let bytes: Int
  let limit: Int

  package init(bytes: Int, limit: Int) { (self.bytes, self.limit) = (bytes, limit) }

  /// Whether the replica needs each measurement.
  package var isHigh: Bool { bytes >= limit / 100 * Limits.highMemoryPercent }
}
