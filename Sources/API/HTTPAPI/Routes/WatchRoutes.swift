internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// The route that streams key changes.
enum WatchRoutes {
  static let all = [
    Route(
      .get, "/v1/watch",
      """
      streams changes to a `key`, `prefix` or range, one JSON line per revision; server-sent \
      events with `Accept: text/event-stream`
      """,
      [
        .key, .prefix, .start, .end, .from, .prev, .putsOnly, .deletesOnly, .progress,
      ], action: watch)
  ]

  private static func watch(_ request: Request, _: Limits) throws(ClientError) -> Route.Action {
    let parameters = request.parameters
    let (puts, deletes) = (try parameters.flag(.putsOnly), try parameters.flag(.deletesOnly))
    guard !puts || !deletes else {
      throw .badRequest("specify puts_only or deletes_only, not both")
    }
    // A reconnecting browser reuses its original URL, so Last-Event-ID overrides `from_revision`.
    let seen = request.fields.options?.lastEventID
    let start = try parameters.revision(.from)
    let from = seen?.next ?? start
    guard from.map({ $0.number > 0 }) ?? true else {
      throw .badRequest("from_revision must be at least 1")
    }
    let query = WatchQuery(
      range: try range(of: request), from: from, wantsPuts: !deletes, wantsDeletes: !puts,
      wantsPrevious: try parameters.flag(.prev),
      progress: try parameters.number(.progress, atMost: .max).map { max($0, 100) })
    let events = request.fields.accepts.prefersEvents
    return .watch(.watch(query), EventStreamRenderer(events ? .events : .ndjson, lines))
  }

  static func range(of request: Request) throws(ClientError) -> KeyRange {
    guard let key = request.parameters[.key] else { return try request.range() ?? .all }
    guard try request.range() == nil, !key.isEmpty else {
      throw .badRequest("specify one of key, prefix, or start and end")
    }
    return .key(key)
  }

  private static let lines: EventStreamRenderer.RenderFunction = {
    reply, document throws(ClientError) in
    switch reply {
    case .watching(let revision):
      document(revision) { json in
        json.beginObject()
        json.member("revision", revision.number)
        json.member("watching", true)
        json.endObject()
      }
    case .progress(let revision):
      document(revision) { json in
        json.beginObject()
        json.member("revision", revision.number)
        json.member("progress", true)
        json.endObject()
      }
    case .changes(let revisions):
      for change in revisions {
        // If a revision is split across several server-sent events, only the last gets an event ID.
        // Otherwise a reconnecting browser would resume after the revision and miss the remaining
        // parts.
        document(change.isPart ? nil : change.revision) { $0.write(change) }
      }
    case .written, .range, .transferred, .snapshotTaken, .status, .membership, .levelRaised,
      .found, .services, .failed:
      throw .unexpectedReply
    }
  }
}

extension JSONWriter {
  fileprivate mutating func write(_ change: RevisionEvents) {
    beginObject()
    member("revision", change.revision.number)
    if change.isPart { member("more", true) }
    name("events")
    beginArray()
    for event in change.events { write(event) }
    endArray()
    endObject()
  }

  private mutating func write(_ event: KeyEvent) {
    beginObject()
    switch event.kind {
    case .put(let item):
      member("type", "put")
      writeMembers(of: item)
    case .delete(let key):
      member("type", "delete")
      member("key", data: key)
    }
    if let previous = event.previous { member("previous", previous) }
    endObject()
  }
}
