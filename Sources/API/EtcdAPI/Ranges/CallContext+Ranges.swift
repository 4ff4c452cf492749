internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore

// The replica establishes the consistency of a read. Its keys then come from a view, against which
// the permission is checked again.
extension CallContext {
  /// Reads one range for the client.
  func read(
    _ range: RangeRequest,
    _ completion: @escaping (Result<(KeySelection, EtcdResponseHeader), GRPCStatus>) -> Void
  ) throws(GRPCStatus) {
    let job = RangeJob(request: range)
    let keys = try range.query().range
    authorize(keys, range.isSerializable ? .stale : .linearizable) { result in
      if case .failure(let status) = result { return completion(.failure(status)) }
      func finish(_ result: Result<KeySelection, GRPCStatus>, at revision: Revision) {
        var header = header
        header.revision = revision
        completion(result.map { ($0, header) })
      }
      let currentView: StoreView
      do throws(GRPCStatus) { currentView = try view(reading: .ranges([keys])) } catch {
        return completion(.failure(error))
      }
      guard !job.isShort(in: currentView) else {
        return finish(job.result(in: currentView), at: currentView.revision)
      }
      reserve(job.footprint(in: currentView), toRead: .ranges([keys])) { opened in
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
    _ ranges: [RangeRequest], _ completion: @escaping (Result<[KeySelection], GRPCStatus>) -> Void
  ) {
    func check(_ rest: ArraySlice<RangeRequest>) {
      guard let range = rest.first else {
        return select(ranges.map { RangeJob(request: $0) }, completion)
      }
      // The first read brings this node up to date for the others.
      authorize(range.span.interval.range, rest.startIndex == 0 ? .linearizable : .stale) {
        if case .failure(let status) = $0 { return completion(.failure(status)) }
        check(rest.dropFirst())
      }
    }
    check(ranges[...])
  }

  /// Reads ranges from one view. Their results share `EtcdServer.transactionResponseBytes`.
  func select(
    _ jobs: [RangeJob], _ completion: @escaping (Result<[KeySelection], GRPCStatus>) -> Void
  ) {
    guard !jobs.isEmpty else { return completion(.success([])) }
    // A job without a valid query fails without reading anything.
    let scope = AccessControlledView.Scope.ranges(jobs.compactMap { try? $0.request.query().range })
    let currentView: StoreView
    do throws(GRPCStatus) { currentView = try view(reading: scope) } catch {
      return completion(.failure(error))
    }
    let limit = server.transactionResponseBytes
    let isShort =
      jobs.count <= Limits.inlineRanges && jobs.allSatisfy { $0.isShort(in: currentView) }
    var (selections, bytes) = ([KeySelection](), 0)
    // One job at a time, so that a cancelled call stops and other calls get their turn.
    func next(after result: Result<KeySelection, GRPCStatus>?, in view: StoreView) {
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
    reserve(min(limit, footprint), toRead: scope) { opened in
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

extension RangeJob {
  fileprivate func result(in view: StoreView) -> Result<KeySelection, GRPCStatus> {
    Result { () throws(GRPCStatus) in try select(in: view) }
  }
}
