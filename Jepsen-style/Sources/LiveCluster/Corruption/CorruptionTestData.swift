internal import ClientProtocol
internal import Determinism
internal import KeyValueClient
internal import Synchronization

/// Test values that are derived from their key number, so they can be verified without keeping a
/// copy.
struct CorruptionTestData: Sendable {
  private static let bytes = 64 << 10

  private let client: KeyValueClient
  let count: Int

  init(_ client: KeyValueClient, megabytes: Int) {
    self.client = client
    count = max(1, megabytes << 20 / Self.bytes)
  }

  /// Writes all values, eight at a time, retrying each until it is acknowledged.
  func write() async throws {
    try await forEachKey { number in
      try await client.put(Self.key(number), Self.value(number)[...], ifUnknown: .sendAgain)
    }
  }

  /// Returns the number of values that are missing or wrong.
  func missing() async throws -> Int {
    let missing = MissingValueCounter()
    try await forEachKey { number in
      let found = try await client.get(Self.key(number))
      if found?.value.elementsEqual(Self.value(number)) != true { missing.count() }
    }
    return missing.total
  }

  private func forEachKey(_ body: @escaping @Sendable (Int) async throws -> Void) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for worker in 0..<8 {
        group.addTask {
          for number in stride(from: worker, to: count, by: 8) { try await body(number) }
        }
      }
      try await group.waitForAll()
    }
  }

  private static func key(_ number: Int) -> ArraySlice<UInt8> { Array("rot/\(number)".utf8)[...] }

  private static func value(_ number: Int) -> [UInt8] {
    var random = SeededRandom(seed: UInt64(number))
    var value: [UInt8] = []
    value.reserveCapacity(bytes)
    while value.count < bytes { withUnsafeBytes(of: random.next()) { value += $0 } }
    return value
  }
}

private final class MissingValueCounter: Sendable {
  private let number = Atomic<Int>(0)

  func count() { number.add(1, ordering: .relaxed) }
  var total: Int { number.load(ordering: .relaxed) }
}
