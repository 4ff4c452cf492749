/// The values of `log.format`.
package enum LogFormat: String, Sendable {
  case text
  /// One JSON object per log line.
  case json
}
