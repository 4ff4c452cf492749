/// Connections by the tick of their next timeout check, so that a sweep skips the idle ones.
struct TimeoutSchedule {
  private var buckets: [UInt64: [ObjectIdentifier: ClientConnection]] = [:]

  /// - Parameter tick: A future tick, or nil to cancel the check.
  mutating func move(_ connection: ClientConnection, to tick: UInt64?) {
    let id = ObjectIdentifier(connection)
    if let previous = connection.nextCheckTick { buckets[previous]?[id] = nil }
    connection.nextCheckTick = tick
    if let tick { buckets[tick, default: [:]][id] = connection }
  }

  mutating func takeDue(at tick: UInt64) -> [ClientConnection] {
    buckets.removeValue(forKey: tick).map { Array($0.values) } ?? []
  }
}
