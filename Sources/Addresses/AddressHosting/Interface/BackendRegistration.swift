package import BinaryCodec

/// A key under a load balancer's prefix, cut to a size that can be parsed and shown.
package struct BackendRegistration: Hashable, Sendable {
  let key: String
  /// Empty if the value is too long to describe a backend.
  let value: String

  package init(key: Bytes, value: Bytes) {
    self.key = String(decoding: key.prefix(Limits.registrationKeyBytes), as: UTF8.self)
    let text = value.count < Limits.registrationValueBytes ? value : []
    self.value = String(decoding: text, as: UTF8.self).filter { !$0.isWhitespace }
  }
}
