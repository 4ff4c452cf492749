internal import JSONText

/// The result of one phase of a copy, as text and as a JSON object.
package struct CopyReport {
  package let text: String
  package let json: [UInt8]

  init(_ text: String, event: String, _ members: (inout JSONWriter) -> Void) {
    var writer = JSONWriter()
    writer.beginObject()
    writer.member("event", event)
    members(&writer)
    writer.endObject()
    self.text = text
    json = writer.bytes
  }
}
