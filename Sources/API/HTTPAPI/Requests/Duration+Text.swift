internal import BinaryCodec
internal import Determinism

extension Duration {
  /// Milliseconds of a span as people write it: `30s`, `500ms`, `5m`, `1h`, `2d`; a number alone is
  /// milliseconds. Nil for anything else.
  static func milliseconds(_ text: Bytes) -> UInt64? {
    DurationText(text).milliseconds(defaultUnit: .milliseconds)
  }
}
