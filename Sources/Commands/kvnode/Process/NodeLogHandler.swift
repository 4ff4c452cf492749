import FoundationEssentials
import JSONText
import Logging
import QuoinServer
import Synchronization

/// Writes the node's log in the format of `log.format`, without excessive repetition.
struct NodeLogHandler: LogHandler {
  private static let repeats = Mutex(RepeatedLogFilter())

  var logLevel = Logger.Level.info
  var metadata = Logger.Metadata()
  let label: String
  let format: LogFormat
  let stream: any TextOutputStream & Sendable

  subscript(metadataKey key: String) -> Logger.Metadata.Value? {
    get { metadata[key] }
    set { metadata[key] = newValue }
  }

  func log(event: LogEvent) {
    let message = event.message.description
    guard let dropped = Self.repeats.withLock({ $0.admit(message, at: .now) }) else { return }
    var event = event
    if dropped > 0 { event.message = "\(message) (and \(dropped) more times, not logged)" }
    switch format {
    case .text:
      var text = StreamLogHandler(label: label, stream: stream)
      text.metadata = metadata
      text.log(event: event)
    case .json:
      var stream = stream
      stream.write(json(of: event))
    }
  }

  private func json(of event: LogEvent) -> String {
    var json = JSONWriter()
    json.beginObject()
    json.member(
      "time", Date.now.formatted(Date.ISO8601FormatStyle(includingFractionalSeconds: true)))
    json.member("level", event.level.rawValue)
    json.member("logger", label)
    json.member("source", event.source)
    json.member("message", event.message.description)
    let details = metadata.merging(event.metadata ?? [:]) { $1 }.map { "\($0)=\($1)" }
    if let error = event.error { json.member("error", "\(error)") }
    if !details.isEmpty { json.member("metadata", details.sorted().joined(separator: " ")) }
    json.endObject()
    return String(decoding: json.bytes, as: UTF8.self)
  }
}
