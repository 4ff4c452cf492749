internal import BinaryCodec
internal import Determinism

extension Duration {
  /// Parses a duration such as `30s`, `500ms`, `5m`, `1h` or `2d` into milliseconds. A bare number
  /// means milliseconds. Returns nil if invalid.
  static func milliseconds(_ text: Bytes) -> UInt64? {
    DurationText(text).milliseconds(defaultUnit: .milliseconds)
  }
}
