import ArgumentParser
import BinaryCodec
import ClientProtocol
import ClientServices
import Determinism
import NodeRuntime
import RaftTypes

@testable import QuoinServer

/// Keeps requests in flight at the replica thread. Confined to an I/O thread.
final class RequestGenerator: ClientReplyReceiver {
  enum Operation: String, ExpressibleByArgument, Sendable {
    case put, get
  }

  /// As many as the HTTP API admits.
  private static let inFlight = 1024

  private(set) var completed = 0
  private(set) var failed = 0
  private let worker: IOWorker
  /// One for each key, encoded in advance.
  private let requests: [ClientRequest]
  private var caller: Caller?
  private var random = SeededRandom(seed: 1)

  /// The keys and the size of the values are those of `scripts/bench/compare_etcd/loading.py`.
  init(_ operation: Operation, keys: Int, on worker: IOWorker) {
    self.worker = worker
    var random = random
    requests = (0..<keys).map { number in
      let digits = String(number)
      let key = Array("key-\(String(repeating: "0", count: 8 - digits.count))\(digits)".utf8)[...]
      guard operation == .put else {
        var query = RangeQuery(range: .key(key))
        query.declinesExpensiveRead = true
        return .read(query, .linearizable)
      }
      let value = (0..<256).map { _ in UInt8(ascii: "a") + UInt8(random.below(26)) }
      return .write(Command(.put(Put(key: key, value: value[...]))).encoded()[...])
    }
  }

  var term: UInt64 { worker.link.header.term.number }

  /// - Returns: Whether this node leads already.
  func requestLeadership() -> Bool {
    let node = worker.link.header.node
    guard worker.link.leader != node else { return true }
    worker.services.requestLeadership(for: node)
    return false
  }

  func start(token: String?) {
    let credential = token.map { Credential.token(Array($0.utf8)[...]) }
    worker.services.authenticate(
      credential, as: .user, action: "load", isStillNeeded: { true },
      { [self] result in
        do { caller = try result.get() } catch { fatalError("cannot authenticate: \(error)") }
        for _ in 0..<Self.inFlight { submit() }
      })
  }

  private func submit() {
    let request = requests[Int(random.below(UInt64(requests.count)))]
    worker.link.submit(
      ClientCall(request, timeoutMilliseconds: 5000, caller: caller), from: self, tag: 0)
  }

  func deliver(_ reply: ClientReply, tag: UInt64) {
    switch reply.body {
    case .written(let result): if case .put = result.outcome { completed += 1 } else { failed += 1 }
    case .range(let range) where range.items.count == 1: completed += 1
    case _: failed += 1
    }
    submit()
  }
}
