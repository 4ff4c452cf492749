internal import BinaryCodec
internal import ClientProtocol
internal import RaftTypes

/// Reads the complete result of a range request from this node, page by page. It stops without a
/// result when the client cancels the call.
final class RangeReader {
  typealias Completion = (Result<(RangeResult, Header), Status>) -> Void

  /// A part of a range, and the revision at which to read it.
  struct Segment {
    let range: KeyRange
    let revision: Revision
  }

  /// One of several ranges to read.
  struct Job {
    let request: RangeRequest
    /// The range in parts, in key order; nil: all of it, at the revision of the request.
    var segments: [Segment]?
    /// The keys in all segments together; nil: as many as the first page counts.
    var count: UInt64?
  }

  private let context: CallContext
  private let byteLimit: Int
  private let completion: Completion
  private var collector: RangeCollector
  private var query: RangeQuery
  /// The segments still to read, the next one last.
  private var segments: [Segment] = []
  private var count: UInt64?
  private var first: (header: Header, index: LogIndex, revision: Revision)?
  /// How often the read may start again; only a read of the latest revision can.
  private var restarts: Int?

  init(
    _ job: Job, _ context: CallContext, byteLimit: Int, _ completion: @escaping Completion
  ) throws(Status) {
    self.context = context
    self.byteLimit = byteLimit
    self.completion = completion
    collector = RangeCollector(job.request)
    query = try job.request.query()
    count = job.count
    if let parts = job.segments {
      segments = query.order == .ascending ? parts.reversed() : parts
      _ = advanceSegment()
    }
    if query.revision == nil { restarts = Limits.readAttempts - 1 }
  }

  /// Reads one job after another. Their results share `EtcdServer.transactionResponseBytes`.
  static func read(
    _ jobs: ArraySlice<Job>, _ context: CallContext, after done: [RangeResult] = [],
    holding bytes: Int = 0, _ completion: @escaping (Result<[RangeResult], Status>) -> Void
  ) {
    guard let job = jobs.first else { return completion(.success(done)) }
    let limit = context.server.transactionResponseBytes
    do throws(Status) {
      try RangeReader(job, context, byteLimit: limit - bytes) { result in
        switch result {
        case .success((let range, _)):
          read(
            jobs.dropFirst(), context, after: done + [range],
            holding: bytes + range.items.responseBytes, completion)
        case .failure(.responseTooLarge(limit - bytes)):
          completion(.failure(.responseTooLarge(limit)))
        case .failure(let status): completion(.failure(status))
        }
      }.start()
    } catch {
      completion(.failure(error))
    }
  }

  func start() { requestPage(collector.request.isSerializable ? .stale : .linearizable) }

  private func requestPage(_ consistency: Consistency) {
    context.submit(.read(query, consistency), minIndex: first?.index) { self.receive($0) }
  }

  private func receive(_ reply: ClientReply) {
    guard case .range(let page) = reply.body else { return fail(reply.body.status) }
    let first = first ?? (header(of: reply, page), reply.stamp.index, page.readRevision)
    let count = count ?? page.count
    (self.first, self.count) = (first, count)
    collector.add(page.items)
    guard collector.bytes <= byteLimit else { return fail(.responseTooLarge(byteLimit)) }
    guard !collector.isSatisfied, advance(past: page) else {
      return completion(
        .success((collector.result(count: count, at: first.revision), first.header)))
    }
    query.limit = collector.remaining
    requestPage(.stale)
  }

  private func header(of reply: ClientReply, _ page: RangeResult) -> Header {
    context.header(of: reply, at: collector.request.revision > 0 ? nil : page.readRevision)
  }

  /// Points the query at the next page; false if there is none.
  private func advance(past page: RangeResult) -> Bool {
    guard page.more, let last = page.items.last else { return advanceSegment() }
    (query.after, query.revision) = (last.key, page.readRevision)
    return true
  }

  private func advanceSegment() -> Bool {
    guard let segment = segments.popLast() else { return false }
    (query.range, query.revision, query.after) = (segment.range, segment.revision, nil)
    return true
  }

  private func fail(_ status: Status) {
    // The client named no revision, so after a compaction between two pages a newer one will do.
    guard status == .compacted, let left = restarts else { return completion(.failure(status)) }
    guard left > 0 else { return completion(.failure(.compactedWhileReading)) }
    collector = RangeCollector(collector.request)
    (query.revision, query.after, query.limit) = (nil, nil, collector.remaining)
    (restarts, first, count) = (left - 1, nil, nil)
    start()
  }
}
