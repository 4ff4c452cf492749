import AddressOwnership
import Determinism
import NIOCore
import NIOEmbedded
import RaftTypes
import Replica
import Testing

@testable import NodeRuntime

@Suite("Output during a release of the virtual IP")
struct VIPReleaseBarrierTests {
  private final class DelayedReleaseAddressTable: VIPActionHandler {
    let loop = EmbeddedEventLoop()
    var performed: [VIPHostAction] = []
    var release: EventLoopPromise<Void>?

    func perform(_ action: VIPHostAction) -> EventLoopFuture<Void>? {
      performed.append(action)
      guard action == .release else { return nil }
      release = loop.makePromise()
      return release?.futureResult
    }

    func finishRelease() {
      release.take()?.succeed()
      loop.run()
    }
  }

  private func step(_ number: UInt64, _ actions: VIPHostAction...) -> ReplicaEffects {
    var effects = ReplicaEffects()
    (effects.address, effects.storage) = (actions, [.compact(LogIndex(number))])
    return effects
  }

  @Test("everything after a release waits for it, and then goes out in order")
  func order() {
    let table = DelayedReleaseAddressTable()
    let barrier = VIPReleaseBarrier(table)
    var sent: [StorageJob] = []
    barrier.resume = { sent += $0.storage }
    #expect(barrier.admit(step(1, .probe)))
    #expect(!barrier.admit(step(2, .release, .announce(Term(2)))))
    #expect(!barrier.admit(step(3)))
    #expect(!barrier.admit(step(4, .release)))
    #expect(!barrier.admit(step(5)))
    table.loop.run()
    #expect(sent.isEmpty && table.performed == [.probe, .release])
    table.finishRelease()
    #expect(sent == [2, 3].map { .compact(LogIndex($0)) })
    #expect(table.performed == [.probe, .release, .announce(Term(2)), .release])
    table.finishRelease()
    #expect(sent == [2, 3, 4, 5].map { .compact(LogIndex($0)) })
    #expect(barrier.admit(step(6)))
  }
}
