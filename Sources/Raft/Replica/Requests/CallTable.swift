internal import ClientProtocol
internal import Determinism
internal import RaftCore
internal import RaftTypes

/// The calls in progress, by ticket, and their deadlines.
struct CallTable: Sendable {
  private var calls = TagTable<Call>()
  /// Tickets by the time slice of their deadline. Finished ones stay until their slice has passed.
  private var slices = SortedMap<UInt64, [Ticket]>()
  private static let slice: UInt64 = 16_000_000

  var count: Int { calls.count }
  var all: [(tag: Ticket, value: Call)] { calls.all }

  mutating func add(_ call: Call) -> Ticket {
    let ticket = calls.add(call)
    let slice = call.deadline.nanoseconds / Self.slice
    if slices.update(slice, { $0.append(ticket) }) == nil { slices[slice] = [ticket] }
    return ticket
  }

  /// Nil if the call has ended.
  subscript(ticket: Ticket) -> Call? { calls[ticket] }
  func stage(of ticket: Ticket) -> Call.Stage? { calls.read(ticket) { $0.stage } }
  func minIndex(of ticket: Ticket) -> LogIndex? { calls.read(ticket) { $0.call.minIndex } }

  mutating func move(_ ticket: Ticket, to stage: Call.Stage) {
    calls.update(ticket) { $0?.stage = stage }
  }

  mutating func markResent(_ ticket: Ticket) { calls.update(ticket) { $0?.isResent = true } }

  mutating func remove(_ ticket: Ticket) -> Call? { calls.remove(ticket) }

  /// Puts back the call that `remove` has just returned.
  mutating func restore(_ call: Call, as ticket: Ticket) { calls.restore(call, as: ticket) }

  /// Not before this instant does a deadline pass.
  var nextDeadline: Instant {
    guard let slice = slices.keys.first else { return .distantFuture }
    return Instant(nanoseconds: (slice + 1) * Self.slice)
  }

  /// The calls whose time is over, in the order in which they came within each slice.
  mutating func expired(at now: Instant) -> [Ticket] {
    guard now >= nextDeadline else { return [] }
    let current = now.nanoseconds / Self.slice
    var due: [Ticket] = []
    while let first = slices.keys.first, first < current {
      due += slices.remove(first) ?? []
    }
    return due.filter { self[$0] != nil }
  }
}
