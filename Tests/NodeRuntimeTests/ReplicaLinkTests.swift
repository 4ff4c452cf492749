import ClientProtocol
import NIOCore
import NIOPosix
import RaftTypes
import Replica
import Testing

@testable import NodeRuntime

@Suite("The link between an I/O thread and the replica thread", .timeLimit(.minutes(5)))
struct ReplicaLinkTests {
  private static let loops = Array(MultiThreadedEventLoopGroup(numberOfThreads: 2).makeIterator())
  private static let call = ClientCall(
    .clusterStatus, minIndex: nil, timeoutMilliseconds: 1000, caller: nil)

  /// Responds to each call at a new revision, and to each request of a subscriber.
  private final class Responder {
    let port = ReplicaPort(node: NodeID(1))
    let router: ReplicaLinkRouter
    private var revision: UInt64 = 0

    init() throws {
      router = try ReplicaLinkRouter(links: 1, to: port, on: loops[0])
      port.send = { [unowned self] input in
        switch input {
        case .call(_, let tag): port.receive(OutboundClientReply(tag: tag, reply: advance()))
        case .requestNext(let tag):
          port.receive(WatchNotification(tag: tag, body: .reply(advance())))
        default: break
        }
      }
    }

    @discardableResult
    func advance() -> ClientReply {
      revision += 1
      let header = ReplyHeader(
        node: NodeID(1), term: .zero, index: .zero, revision: Revision(revision))
      port.update(header, leader: nil, isReplayingLog: true)
      router.publishStatus()
      return ClientReply(header: header, body: .progress(header.revision))
    }
  }

  private final class Client: ClientReplyReceiver, SubscriptionConsumer {
    let link: ReplicaLink
    var tags: [UInt64] = []
    var staleHeaders = 0
    var updates = 0
    var rejected: [UInt64] = []
    var rejectedWatches = 0

    init(_ link: ReplicaLink) { self.link = link }

    func deliver(_ reply: ClientReply, tag: UInt64) {
      tags.append(tag)
      if reply.body == .failed(CallBacklog.rejection) { rejected.append(tag) }
      if link.header.revision < reply.header.revision { staleHeaders += 1 }
    }

    func receive(_ update: WatchUpdate) {
      updates += 1
      if update == .end(CallBacklog.rejection) { rejectedWatches += 1 }
    }
  }

  /// Runs `body` on the I/O thread of a new link, and returns the value of its promise.
  private func run<Value: Sendable>(
    _ body: @escaping @Sendable (Client, NIOLoopBound<Responder>, EventLoopPromise<Value>) -> Void
  ) async throws -> Value {
    let (replica, io) = (Self.loops[0], Self.loops[1])
    let (responder, mailboxes) = try await replica.submit {
      let responder = try Responder()
      return (NIOLoopBound(responder, eventLoop: replica), responder.router.mailboxes(ofLink: 0))
    }.get()
    try await replica.flatSubmit { responder.value.router.open() }.get()
    let value = try await io.flatSubmit {
      let (link, promise) = (ReplicaLink(mailboxes, on: io), io.makePromise(of: Value.self))
      return link.open().assumeIsolated().flatMap {
        body(Client(link), responder, promise)
        return promise.futureResult
      }.always { _ in link.close() }.nonisolated()
    }.get()
    try await replica.submit {
      responder.value.router.close()
      responder.value.port.abandonAll()
    }.get()
    return value
  }

  @Test("calls keep their order across batches, and the header is never older than a reply")
  func order() async throws {
    let (tags, stale): ([UInt64], Int) = try await run { client, _, result in
      for tag in 0..<UInt64(5000) { client.link.submit(Self.call, from: client, tag: tag) }
      client.link.perform(
        { $0(Int?.none) }, { _ in result.succeed((client.tags, client.staleHeaders)) })
    }
    #expect(tags == Array(0..<5000))
    #expect(stale == 0)
  }

  @Test("an update that crosses a cancellation is dropped, and the subscription is removed")
  func cancellation() async throws {
    let (updates, open): (Int, Int) = try await run { client, responder, result in
      let subscriptions = (0..<3).map { _ in client.link.subscribe(Self.call, for: client) }
      for subscription in subscriptions { subscription.next() }
      subscriptions[1].cancel()
      client.link.perform(
        { $0(responder.value.port.subscriptionCount) }, { result.succeed((client.updates, $0)) })
    }
    #expect(updates == 2)
    #expect(open == 2)
  }

  @Test("calls are rejected while too many bytes wait for the replica thread")
  func callBacklog() async throws {
    let command = [UInt8](repeating: 0, count: NodeRuntime.Limits.callBacklogBytes / 100)
    let call = ClientCall(.write(command[...]), timeoutMilliseconds: 1000)
    let (replies, rejected): (Int, [UInt64]) = try await run { client, _, result in
      // Less than a full batch, so the replica thread takes none of them meanwhile.
      for tag in 0..<UInt64(102) { client.link.submit(call, from: client, tag: tag) }
      func afterRoundTrip(_ body: @escaping (Int) -> Void) { client.link.perform({ $0(0) }, body) }
      afterRoundTrip { _ in
        client.link.submit(call, from: client, tag: 102)
        afterRoundTrip { _ in result.succeed((client.tags.count, client.rejected)) }
      }
    }
    #expect(replies == 103)
    #expect(rejected == [100, 101])
  }

  @Test("canceled watches count until the replica thread has received them")
  func watchBacklog() async throws {
    let key = [UInt8](repeating: 0, count: NodeRuntime.Limits.callBacklogBytes / 100)
    let query = WatchQuery(range: KeyRange(start: key[...], end: .before([1])))
    let call = ClientCall(.watch(query), timeoutMilliseconds: 1000)
    let (updates, rejected): (Int, Int) = try await run { client, _, result in
      for _ in 0..<101 { client.link.subscribe(call, for: client).cancel() }
      client.link.subscribe(call, for: client).next()
      func afterRoundTrip(_ body: @escaping (Int) -> Void) { client.link.perform({ $0(0) }, body) }
      afterRoundTrip { _ in
        client.link.subscribe(call, for: client).next()
        afterRoundTrip { _ in result.succeed((client.updates, client.rejectedWatches)) }
      }
    }
    #expect(updates == 2)
    #expect(rejected == 1)
  }

  @Test("an idle link receives the latest revision")
  func idle() async throws {
    let revision: Revision = try await run { client, responder, result in
      client.link.execute { for _ in 0..<7 { responder.value.advance() } }
      func poll() {
        let revision = client.link.header.revision
        guard revision == Revision(0) else { return result.succeed(revision) }
        client.link.loop.assumeIsolated().scheduleTask(in: .milliseconds(5)) { poll() }
      }
      poll()
    }
    #expect(revision == Revision(7))
  }

  @Test("a closed mailbox frees its pipe even if a sender remains")
  func closing() async throws {
    let (mailbox, loop) = (try LoopMailbox<Int>(), Self.loops[0])
    weak var pipe: WakeupPipe?
    pipe = mailbox.pipe
    let channel = try await loop.flatSubmit { mailbox.open(on: loop) { _ in } }.get()
    channel.close(promise: nil)
    try await channel.closeFuture.get()
    #expect(pipe == nil)
    mailbox.post([1])
  }

  @Test("no link gets a response until all have passed an earlier barrier")
  func barrier() async throws {
    let loop = Self.loops[0]
    let events = try await loop.flatSubmit {
      let (events, done) = (
        NIOLoopBoundBox([String](), eventLoop: loop), loop.makePromise(of: [String].self)
      )
      guard
        let router = try? ReplicaLinkRouter(links: 2, to: ReplicaPort(node: NodeID(1)), on: loop)
      else {
        done.succeed([])
        return done.futureResult
      }
      let links = (0..<2).map { ReplicaLink(router.mailboxes(ofLink: $0), on: loop) }
      let slow = NIOLoopBound(links[1], eventLoop: loop)
      router.executeAsBarrier { link in
        events.value.append("barrier \(link)")
        if link == 0 { slow.value.open().cascadeFailure(to: done) }
      }
      router.execute(onLink: 0) { done.succeed(events.value + ["response"]) }
      router.open().and(links[0].open()).cascadeFailure(to: done)
      return done.futureResult.assumeIsolated().always { _ in
        router.close()
        for link in links { link.close() }
      }.nonisolated()
    }.get()
    #expect(events == ["barrier 0", "barrier 1", "response"])
  }

  @Test("a backlog does not keep a loop from its other work")
  func backlog() async throws {
    let (mailbox, loop) = (try LoopMailbox<Int>(), Self.loops[0])
    for _ in 0..<100 { mailbox.post(Array(0..<256)) }
    let receivedBeforeTask = loop.makePromise(of: Int.self)
    let channel = try await loop.flatSubmit {
      var count = 0
      return mailbox.open(on: loop) { batch in
        if count == 0 { loop.assumeIsolated().execute { receivedBeforeTask.succeed(count) } }
        count += batch.count
      }
    }.get()
    #expect(
      try await receivedBeforeTask.futureResult.get() == LoopMailbox<Int>.messagesPerIteration)
    try await channel.close()
  }
}
