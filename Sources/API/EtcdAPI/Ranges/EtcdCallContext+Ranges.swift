internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore

// Range reads that may be long take two steps. A read through the replica first ensures the
// requested consistency. The keys are then read from a local store view, which rechecks the
// caller's permissions.
extension EtcdCallContext {
  typealias RangeCompletion = (Result<(RangeReadResult, EtcdResponseHeader), GRPCStatus>) -> Void

  /// Reads one range for the client.
  func read(_ range: RangeRequest, _ completion: @escaping RangeCompletion) throws(GRPCStatus) {
    let keys = try range.query().range
    authorize(keys, range.consistency) { result in
      if case .failure(let status) = result { return completion(.failure(status)) }
      readFromView(range, keys: keys, completion)
    }
  }

  /// Reads a range from a local store view. An earlier read through the replica must have ensured
  /// the requested consistency.
  func readFromView(_ range: RangeRequest, keys: KeyRange, _ completion: @escaping RangeCompletion)
  {
    let job = RangeReadJob(request: range)
    func finish(_ result: Result<RangeReadResult, GRPCStatus>, at revision: Revision) {
      var header = header
      header.revision = revision
      completion(result.map { ($0, header) })
    }
    view(reading: .ranges([keys])) { opened in
      let currentView: StoreView
      do throws(GRPCStatus) { currentView = try opened.get() } catch {
        return completion(.failure(error))
      }
      guard !job.isShort(in: currentView) else {
        return finish(job.result(in: currentView), at: currentView.revision)
      }
      reserve(job.footprint(in: currentView), toRead: .ranges([keys]), current: currentView) {
        opened in
        switch opened {
        case .failure(let status): completion(.failure(status))
        case .success(let view):
          let revision = view.revision
          offload {
            job.result(in: view)
          } completion: {
            finish($0, at: revision)
          }
        }
      }
    }
  }

  /// Reads several ranges linearizably from one view at the latest revision.
  func read(
    _ ranges: [RangeRequest],
    _ completion: @escaping (Result<[RangeReadResult], GRPCStatus>) -> Void
  ) {
    guard let first = ranges.first else { return completion(.success([])) }
    // One read brings this node up to date. The view checks the permissions for all ranges.
    authorize(first.span.interval.range, .linearizable) { result in
      if case .failure(let status) = result { return completion(.failure(status)) }
      select(ranges.map { RangeReadJob(request: $0) }, completion)
    }
  }

  /// Reads ranges from one view. Their results share `EtcdServer.transactionResponseBytes`.
  func select(
    _ jobs: [RangeReadJob], _ completion: @escaping (Result<[RangeReadResult], GRPCStatus>) -> Void
  ) {
    guard !jobs.isEmpty else { return completion(.success([])) }
    // Invalid ranges need no permission check, because their jobs fail without reading any keys.
    let scope = AccessControlledView.ReadScope.ranges(
      jobs.compactMap { try? $0.request.query().range })
    view(reading: scope) { opened in
      switch opened {
      case .failure(let status): completion(.failure(status))
      case .success(let view): select(jobs, reading: scope, in: view, completion)
      }
    }
  }

  private func select(
    _ jobs: [RangeReadJob], reading scope: AccessControlledView.ReadScope,
    in currentView: StoreView,
    _ completion: @escaping (Result<[RangeReadResult], GRPCStatus>) -> Void
  ) {
    let limit = server.transactionResponseBytes
    let isShort =
      jobs.count <= Limits.maxRangesOnEventLoop && jobs.allSatisfy { $0.isShort(in: currentView) }
    var (selections, bytes) = ([RangeReadResult](), 0)
    // Read one range at a time, so that a canceled call stops early and other calls are not
    // starved.
    func next(after result: Result<RangeReadResult, GRPCStatus>?, in view: StoreView) {
      if case .failure(let status)? = result { return completion(.failure(status)) }
      if case .success(let selection)? = result {
        selections.append(selection)
        bytes += selection.size
      }
      guard bytes <= limit else { return completion(.failure(.responseTooLarge(limit))) }
      guard selections.count < jobs.count else { return completion(.success(selections)) }
      let job = jobs[selections.count]
      guard !isShort else { return next(after: job.result(in: view), in: view) }
      offload {
        job.result(in: view)
      } completion: {
        next(after: $0, in: view)
      }
    }
    guard !isShort else { return next(after: nil, in: currentView) }
    let footprint = jobs.reduce(0) { $0 + $1.footprint(in: currentView) }
    reserve(min(limit, footprint), toRead: scope, current: currentView) { opened in
      switch opened {
      case .failure(let status): completion(.failure(status))
      case .success(let view): next(after: nil, in: view)
      }
    }
  }

  private func authorize(
    _ range: KeyRange, _ consistency: Consistency,
    _ completion: @escaping (Result<Void, GRPCStatus>) -> Void
  ) {
    submit(.read(RangeQuery(range: range, content: .countOnly), consistency)) { reply in
      guard case .range = reply.body else { return completion(.failure(reply.body.status)) }
      completion(.success(()))
    }
  }
}

extension RangeReadJob {
  fileprivate func result(in view: StoreView) -> Result<RangeReadResult, GRPCStatus> {
    Result { () throws(GRPCStatus) in try select(in: view) }
  }
}
