import ClientProtocol
import Foundation
import NIOCore
import NIOPosix
import TestTraits
import Testing

@testable import Credentials

@Suite("The node's password hash queue", .serialized, .realTime, .timeLimit(.minutes(1)))
final class PasswordHashQueueTests: Sendable {
  private let queue = PasswordHashQueue()
  /// Every hash waits until the test leaves this group.
  private let blocker = DispatchGroup()

  init() async throws {
    blocker.enter()
    for thread in 0..<queue.threads { _ = try await submit("busy \(thread)") }
  }

  deinit { queue.stop() }

  /// Queues a hash from the next event loop. The future holds whether it was computed.
  private func submit(_ name: String, isWanted: Bool = true, for user: String? = nil) async throws
    -> EventLoopFuture<Bool>
  {
    let loop = MultiThreadedEventLoopGroup.singleton.next()
    let promise = loop.makePromise(of: Bool.self)
    try await loop.submit { [queue, blocker] in
      queue.run(
        Data(name.utf8), for: user, on: loop, isWanted: { isWanted },
        {
          blocker.wait()
          return nil
        }, completion: { promise.succeed((try? $0.map { _ in true }.get()) ?? false) })
    }.get()
    return promise.futureResult
  }

  @Test("loops share a hash even if its first client has left, and an unwanted one is skipped")
  func sharing() async throws {
    let results = [
      try await submit("a", isWanted: false), try await submit("b", isWanted: false),
      try await submit("b"), try await submit("b"),
    ]
    blocker.leave()
    for (index, result) in results.enumerated() { #expect(try await result.get() == (index >= 2)) }
    #expect(queue.hashCount <= queue.threads + 1)
  }

  @Test("a user who has filled the queue keeps no other user out")
  func fairness() async throws {
    for number in 0..<Credentials.Limits.queuedHashes.limit {
      _ = try await submit("\(number)", for: "noisy")
    }
    #expect(try await submit("one more", for: "noisy").get() == false)
    let other = try await submit("right", for: "ann")
    blocker.leave()
    #expect(try await other.get())
  }

  @Test("the limit counts all loops' hashes, and stopping fails those that wait")
  func limit() async throws {
    defer { blocker.leave() }
    for number in 0..<Credentials.Limits.queuedHashes.limit { _ = try await submit("\(number)") }
    #expect(try await submit("one more").get() == false)
    let shared = try await submit("0")
    queue.stop()
    #expect(try await shared.get() == false)
    #expect(try await submit("late").get() == false)
  }
}
