package import BinaryCodec

/// How keys and values are written as text, in TSV files and in messages.
package struct ByteEscaping: Sendable {
  /// A backslash that starts no escape sequence.
  package struct InvalidEscape: Error {
    /// Its offset, in bytes.
    let at: Int

    package init(at: Int) { self.at = at }
  }

  let string: @Sendable (Bytes) -> String
  let parse: @Sendable (Bytes) throws(InvalidEscape) -> Bytes

  package init(
    string: @escaping @Sendable (Bytes) -> String,
    parse: @escaping @Sendable (Bytes) throws(InvalidEscape) -> Bytes
  ) {
    self.string = string
    self.parse = parse
  }
}
