internal import CNghttp2

/// An immutable list of response header fields in libnghttp2's layout.
package final class HTTP2Headers: @unchecked Sendable {
  private let fields: UnsafeMutableBufferPointer<nghttp2_nv>
  private let text: UnsafeMutablePointer<UInt8>

  /// - Parameter list: Must fit into one frame, so that output can be interrupted after any frame.
  package init(_ list: [(name: String, value: String)]) {
    fields = .allocate(capacity: list.count)
    text = .allocate(capacity: list.reduce(0) { $0 + $1.name.utf8.count + $1.value.utf8.count })
    var end = text
    func store(_ string: String) -> UnsafeMutablePointer<UInt8> {
      defer { end += string.utf8.count }
      end.initialize(from: Array(string.utf8), count: string.utf8.count)
      return end
    }
    for (index, (name, value)) in list.enumerated() {
      let field = nghttp2_nv(
        name: store(name), value: store(value), namelen: name.utf8.count,
        valuelen: value.utf8.count, flags: 0)
      fields.initializeElement(at: index, to: field)
    }
  }

  deinit {
    fields.deallocate()
    text.deallocate()
  }

  func withFields<Value>(_ body: (UnsafePointer<nghttp2_nv>?, Int) -> Value) -> Value {
    withExtendedLifetime(self) { body(fields.baseAddress, fields.count) }
  }
}
