import RaftCore
import RaftTypes
import Testing

@testable import Replica

@Suite("Tables of waiting requests")
struct WaitingRequestTests {
  @Test("reads become due by index and are served in the order of arrival")
  func reads() {
    var reads = WaitingReads()
    for id in 100..<RequestID(1100) { reads.insert(id, awaiting: LogIndex(.max)) }
    for id in [3, 2, 1] as [RequestID] { reads.insert(id, awaiting: LogIndex(id)) }
    reads.remove(2, awaiting: LogIndex(2))
    #expect(reads.removeAll(awaiting: .zero...LogIndex(3)) == [3, 1])
    #expect(reads.count == 1000)
  }

  @Test("a slow untracked call does not slow later forwarded writes", arguments: [500, 5000])
  func attempts(count: UInt64) {
    var (attempts, visits) = (ForwardingAttempts(), UInt64(0))
    for sequence in 0...count {
      attempts.append(
        .init(
          sequence: sequence, requestID: sequence, leader: NodeID(1), term: Term(1),
          committed: .zero, tracking: sequence == 0 ? .untracked : .complete))
    }
    for sequence in 1...count {
      let removed = attempts.removeTracked {
        visits += 1
        return $0.sequence <= sequence
      }
      #expect(removed.map(\.sequence) == [sequence])
    }
    #expect(visits < 3 * count && attempts[0] != nil)
  }
}
