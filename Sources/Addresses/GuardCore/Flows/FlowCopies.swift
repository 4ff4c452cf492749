import Determinism
import GuardProtocol
import NetworkTypes

/// The latest complete flow copy of each address: the connections whose backend a new holder could
/// not compute from the hash. Copies outlive channels, and thus a restart of kvnode. They stay
/// encoded, which takes far less memory.
struct FlowCopies {
  private struct Copy {
    let id: UInt64
    let count: Int
    let expiry: Instant
    var chunks: [[UInt8]] = []
    var bytes = 0
  }

  private let capacity: Int
  private var complete = SortedMap<IPAddress, Copy>()
  private var partial = SortedMap<IPAddress, Copy>()
  private(set) var bytes = 0

  init(capacity: Int = Limits.flowCopyBytes) { self.capacity = capacity }

  func chunks(of address: IPAddress, at now: Instant) -> [[UInt8]] {
    complete[address].flatMap { now < $0.expiry ? $0.chunks : nil } ?? []
  }

  /// A copy with a gap is discarded, and the previous one stays.
  /// - Returns: false if there is no room for the chunk.
  mutating func add(_ chunk: FlowChunk, encoded: [UInt8], of address: IPAddress, at now: Instant)
    -> Bool
  {
    let begun = partial.remove(address)
    bytes -= begun?.bytes ?? 0
    let fresh = Copy(id: chunk.copy, count: chunk.count, expiry: now + Limits.flowCopyLifetime)
    guard var copy = chunk.index == 0 ? fresh : begun,
      (copy.id, copy.count, copy.chunks.count) == (chunk.copy, chunk.count, chunk.index)
    else { return true }
    if !chunk.flows.isEmpty {
      copy.chunks.append(encoded)
      copy.bytes += encoded.count
    }
    let total = bytes + copy.bytes - (chunk.isLast ? complete[address]?.bytes ?? 0 : 0)
    guard total <= capacity else { return false }
    bytes = total
    let kept = copy.chunks.isEmpty ? nil : copy
    if chunk.isLast { complete[address] = kept } else { partial[address] = kept }
    return true
  }

  mutating func removeExpired(at now: Instant) {
    complete.removeAll { $1.expiry <= now }
    partial.removeAll { $1.expiry <= now }
    bytes = (complete.values + partial.values).reduce(0) { $0 + $1.bytes }
  }
}
