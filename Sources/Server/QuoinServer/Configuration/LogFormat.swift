/// The values of `log.format`.
package enum LogFormat: String, Sendable {
  case text
  /// One object per line.
  case json
}
