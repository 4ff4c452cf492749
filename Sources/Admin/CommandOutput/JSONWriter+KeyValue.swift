internal import BinaryCodec
package import ClientProtocol
package import JSONText

extension JSONWriter {
  /// Writes a key-value pair in the HTTP API's format, optionally without the value.
  package mutating func value(_ item: KeyValue, withValue: Bool = true) {
    beginObject()
    members(of: item, withValue: withValue)
    endObject()
  }

  package mutating func members(of item: KeyValue, withValue: Bool = true) {
    member("key", data: item.key)
    if withValue { member("value", data: item.value) }
    member("create_revision", item.createRevision.number)
    member("mod_revision", item.modRevision.number)
    member("version", item.version)
    member("lease", item.lease?.number ?? 0)
  }
}
