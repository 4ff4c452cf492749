internal import ClientProtocol
internal import JSONText
internal import RaftTypes

/// A line of `GET /v1/watch`.
enum WatchLine: Equatable {
  /// Everything after that revision will come.
  case watching(Revision)
  case events(RevisionEvents)
  /// Everything up to that revision was told.
  case progress(Revision)
  /// The last line.
  case end(ClientError)
}

extension ReplyReader {
  static func watchLine(_ line: [UInt8]) throws(ReplyFault) -> WatchLine {
    if let error = ErrorReply.read(line) { return .end(error) }
    return try document(line) { scanner throws(JSONFault) in
      var revision: UInt64?
      var events: [KeyEvent]?
      var (isPart, isProgress) = (false, false)
      try members(&scanner) { name, scanner throws(JSONFault) in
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
      return isProgress ? .progress(known) : .watching(known)
    }
  }

  /// `{"type":"put",…}` with the members of a key beside its type.
  private static func event(_ scanner: inout JSONScanner) throws(JSONFault) -> KeyEvent {
    var (isDeletion, previous) = (false, KeyValue?.none)
    let item = try keyValue(&scanner) { name, scanner throws(JSONFault) in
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
