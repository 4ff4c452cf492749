internal import ClientProtocol
internal import JSONText
internal import RaftTypes

/// One line of the streamed response to `GET /v1/watch`.
enum WatchMessage: Equatable {
  /// The watch is established and will deliver all events after this revision.
  case created(Revision)
  case events(RevisionEvents)
  /// All events up to this revision have been delivered.
  case progress(Revision)
  /// The server ended the stream with this error.
  case end(ClientError)
}

extension JSONReplyParser {
  static func watchMessage(_ line: [UInt8]) throws(ReplyDecodingError) -> WatchMessage {
    if let error = ErrorReplyParser.read(line) { return .end(error) }
    return try document(line) { scanner throws(JSONError) in
      var revision: UInt64?
      var events: [KeyEvent]?
      var (isPart, isProgress) = (false, false)
      try members(&scanner) { name, scanner throws(JSONError) in
        switch name {
        case "revision": revision = try scanner.readUInt64()
        case "more": isPart = try scanner.readBool()
        case "progress": isProgress = try scanner.readBool()
        case "events":
          var found: [KeyEvent] = []
          try scanner.beginArray()
          while try scanner.nextElement() { found.append(try event(&scanner)) }
          events = found
        default: return false
        }
        return true
      }
      let known = Revision(try required(revision, "revision"))
      if let events {
        return .events(RevisionEvents(revision: known, events: events, isPart: isPart))
      }
      return isProgress ? .progress(known) : .created(known)
    }
  }

  /// Parses `{"type":"put",…}`, where the fields of the key-value pair are in the same object as
  /// `type`.
  private static func event(_ scanner: inout JSONScanner) throws(JSONError) -> KeyEvent {
    var (isDeletion, previous) = (false, KeyValue?.none)
    let item = try keyValue(&scanner) { name, scanner throws(JSONError) in
      switch name {
      case "type": isDeletion = try scanner.readString() == "delete"
      case "previous": previous = try optionalKeyValue(&scanner)
      default: return false
      }
      return true
    }
    return KeyEvent(isDeletion ? .delete(key: item.key) : .put(item), previous: previous)
  }
}
