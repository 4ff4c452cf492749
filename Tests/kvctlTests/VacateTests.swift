import AdminSupport
import ClientProtocol
import Determinism
import KeyValueClient
import NetworkTypes
import RaftTypes
import ServedStore
import TestTraits
import Testing

@testable import kvctl

@Suite("kvctl member remove moves service addresses first", .realTime)
struct VacateTests {
  private typealias Outcome = ServedStore.ScriptedOutcome

  /// A drain reads the membership and then writes.
  private let drain: [Outcome] = [.delivered, .delivered]

  private func list(
    holder: UInt64 = 1, standbys: [NodeID] = [NodeID(3)], pin: AddressPinState? = nil,
    isDrained: Bool = false
  ) throws -> Outcome {
    let address = try #require(IPAddress("203.0.113.1"))
    var entry = ServiceAddressEntry(ServiceAddress(address, name: "web", policy: .spread))
    entry.hold = AddressAssignment(
      number: 1, node: NodeID(holder), runID: 1, releaseDelay: .seconds(2), since: .zero,
      reason: .free)
    var line = ServiceAddressOverview.AddressStatus(entry: entry, mayFail: 1)
    (line.condition, line.pin) = (ServiceAddressCondition(.serving, standbys: standbys), pin)
    let node = ServiceAddressOverview.Candidate(
      node: NodeID(1), isDrained: isDrained, reportAgeMilliseconds: 0, health: SortedMap())
    return .replied(.services(.overview(ServiceAddressOverview(lines: [line], candidates: [node]))))
  }

  /// Vacates node 1, which must take exactly the requests of the script.
  private func mustUndrain(
    after script: [Outcome], timeout: Duration = .seconds(60), warns: Bool = false
  ) async throws
    -> Bool
  {
    let store = try await ServedStore.start { $0 < script.count ? script[$0] : .delivered }
    let configuration = ClientConfiguration(
      endpoints: [Endpoint(host: "127.0.0.1", port: store.port)], deadline: .seconds(60),
      connectTimeout: .seconds(10), replyTimeout: .seconds(60))
    var hasWarned = false
    let result = try await KeyValueClient(configuration)
      .vacate(NodeID(1), within: DurationArgument(timeout)) { _ in hasWarned = true }
    #expect(hasWarned == warns)
    #expect(try await store.requestCount == script.count)
    return result
  }

  @Test("it waits for the move, and undoes only its own drain", arguments: [false, true])
  func waits(wasDrained: Bool) async throws {
    let script = try [list(isDrained: wasDrained)] + drain + [list(), list(holder: 2)]
    #expect(try await mustUndrain(after: script) == !wasDrained)
  }

  @Test("it does not drain a node that has nothing to move")
  func nothingToMove() async throws {
    for reply in try [list(holder: 2), list(standbys: []), list(pin: .pinned)] {
      #expect(try await mustUndrain(after: [reply]) == false)
    }
  }

  @Test("a failed drain and an address that stays are reported, and do not hold up the removal")
  func bestEffort() async throws {
    let (held, rejected) = (try list(), Outcome.rejected(.badRequest, retryable: false))
    #expect(try await mustUndrain(after: [held, rejected], warns: true) == false)
    #expect(try await mustUndrain(after: [held] + drain + [held], timeout: .zero, warns: true))
  }

  @Test("a failed query stops the removal, unless the server has no service addresses")
  func failedQuery() async throws {
    let failure = await #expect(throws: CommandFailure.self) {
      try await mustUndrain(after: [.rejected(.internalError, retryable: false)])
    }
    #expect(failure?.message.contains("--no-drain") == true)
    // The member may have been removed earlier.
    #expect(failure?.message.hasPrefix("nothing was changed") == true)
    #expect(try await mustUndrain(after: [.rejected(.notFound, retryable: false)]) == false)
  }
}
