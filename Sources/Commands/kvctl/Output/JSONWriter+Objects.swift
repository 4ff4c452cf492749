internal import JSONText
internal import RaftTypes

extension JSONWriter {
  /// A JSON object with the members that `members` writes.
  static func object(_ members: (inout JSONWriter) throws -> Void) rethrows -> [UInt8] {
    var json = JSONWriter()
    json.beginObject()
    try members(&json)
    json.endObject()
    return json.bytes
  }

  mutating func member(_ name: StaticString, _ texts: [String]) {
    self.name(name)
    beginArray()
    for text in texts { value(text) }
    endArray()
  }

  mutating func member(_ name: StaticString, nodes: [NodeID]) {
    self.name(name)
    beginArray()
    for node in nodes { value(node.number) }
    endArray()
  }

  /// Writes an array with one object for each item.
  mutating func member<Item>(
    _ name: StaticString, each items: [Item], _ members: (inout JSONWriter, Item) throws -> Void
  ) rethrows {
    self.name(name)
    beginArray()
    for item in items {
      beginObject()
      try members(&self, item)
      endObject()
    }
    endArray()
  }

  mutating func member(_ name: StaticString, orNull number: UInt64?) {
    self.name(name)
    if let number { value(number) } else { null() }
  }
}
