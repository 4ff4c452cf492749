internal import ClientProtocol
internal import ClientServices
internal import KeyValueStore

// The replica establishes the consistency of a read. Its keys then come from a view, against which
// the permission is checked again.
extension CallContext {
  /// Reads one range for the client.
  func read(
    _ range: RangeRequest, _ completion: @escaping (Result<(KeySelection, Header), Status>) -> Void
  ) throws(Status) {
    let job = RangeJob(request: range)
    let keys = try range.query().range
    authorize(keys, range.isSerializable ? .stale : .linearizable) { result in
      if case .failure(let status) = result { return completion(.failure(status)) }
      func finish(_ result: Result<KeySelection, Status>, at revision: Revision) {
        var header = header
        header.revision = revision
        completion(result.map { ($0, header) })
      }
      let present: StoreView
      do throws(Status) { present = try view(reading: .ranges([keys])) } catch {
        return completion(.failure(error))
      }
      guard !job.isShort(in: present) else {
        return finish(job.result(in: present), at: present.revision)
      }
      reserve(job.footprint(in: present), toRead: .ranges([keys])) { opened in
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

  /// Reads ranges at the latest revision, linearizably. See `select`.
  func read(
    _ ranges: [RangeRequest], _ completion: @escaping (Result<[KeySelection], Status>) -> Void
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
    _ jobs: [RangeJob], _ completion: @escaping (Result<[KeySelection], Status>) -> Void
  ) {
    guard !jobs.isEmpty else { return completion(.success([])) }
    // A job without a valid query fails without reading anything.
    let scope = ProtectedView.Scope.ranges(jobs.compactMap { try? $0.request.query().range })
    let present: StoreView
    do throws(Status) { present = try view(reading: scope) } catch {
      return completion(.failure(error))
    }
    let limit = server.transactionResponseBytes
    let isShort = jobs.count <= Limits.rangesAtOnce && jobs.allSatisfy { $0.isShort(in: present) }
    var (selections, bytes) = ([KeySelection](), 0)
    // One job at a time, so that a cancelled call stops and other calls get their turn.
    func next(after result: Result<KeySelection, Status>?, in view: StoreView) {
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
    guard !isShort else { return next(after: nil, in: present) }
    let footprint = jobs.reduce(0) { $0 + $1.footprint(in: present) }
    reserve(min(limit, footprint), toRead: scope) { opened in
      switch opened {
      case .failure(let status): completion(.failure(status))
      case .success(let view): next(after: nil, in: view)
      }
    }
  }

  private func authorize(
    _ range: KeyRange, _ consistency: Consistency,
    _ completion: @escaping (Result<Void, Status>) -> Void
  ) {
    submit(.read(RangeQuery(range: range, content: .countOnly), consistency)) { reply in
      guard case .range = reply.body else { return completion(.failure(reply.body.status)) }
      completion(.success(()))
    }
  }
}

extension RangeJob {
  fileprivate func result(in view: StoreView) -> Result<KeySelection, Status> {
    Result { () throws(Status) in try select(in: view) }
  }
}
