/// The client's media type preferences (RFC 9110, section 12.5.1). The response is JSON unless
/// another type is explicitly preferred.
struct AcceptHeader {
  /// The quality value (`q=`) of each supported media type, in thousandths.
  private var json: UInt16 = 0
  private var bytes: UInt16 = 0
  private var events: UInt16 = 0
  private var html: UInt16 = 0

  /// Whether the client prefers `application/octet-stream`, meaning the raw value.
  var prefersBytes: Bool { bytes > json && bytes >= events }
  /// Whether the client prefers `text/event-stream`.
  var prefersEvents: Bool { events > json && events > bytes }
  /// Whether the client prefers `text/html`, which indicates a browser.
  var prefersHTML: Bool { html > json && html > bytes }

  /// Reads one Accept field; there may be several.
  mutating func read(_ value: Span<UInt8>) {
    var parsed = self
    value.forEachMember { member in
      let end = member.firstIndex(of: UInt8(ascii: ";")) ?? member.count
      let type = member.extracting(member.trimmed(0..<end))
      let isJSON = type.equalsIgnoringCase("application/json")
      let isBytes = type.equalsIgnoringCase("application/octet-stream")
      let isEvents = type.equalsIgnoringCase("text/event-stream")
      let isHTML = type.equalsIgnoringCase("text/html")
      guard isJSON || isBytes || isEvents || isHTML else { return }
      let weight = Self.weight(member.extracting(end..<member.count))
      if isJSON { parsed.json = weight }
      if isBytes { parsed.bytes = weight }
      if isEvents { parsed.events = weight }
      if isHTML { parsed.html = weight }
    }
    self = parsed
  }

  /// Returns the quality value, such as `;q=0.8`, from a media type's parameters, in thousandths.
  private static func weight(_ parameters: Span<UInt8>) -> UInt16 {
    var offset = 0
    while let start = parameters.firstIndex(of: UInt8(ascii: ";"), from: offset) {
      offset = parameters.firstIndex(of: UInt8(ascii: ";"), from: start + 1) ?? parameters.count
      let parameter = parameters.extracting(parameters.trimmed((start + 1)..<offset))
      guard parameter.count > 2, parameter.extracting(0..<2).equalsIgnoringCase("q=") else {
        continue
      }
      return thousandths(parameter.extracting(2..<parameter.count))
    }
    return 1000
  }

  private static func thousandths(_ text: Span<UInt8>) -> UInt16 {
    var (sum, unit) = (UInt16(0), UInt16(1000))
    for i in text.indices where unit > 0 {
      if text[i] == UInt8(ascii: ".") { continue }
      guard UInt8(ascii: "0")...UInt8(ascii: "9") ~= text[i] else { return 0 }
      sum += min(UInt16(text[i] - UInt8(ascii: "0")) * unit, 1000 - sum)
      unit /= 10
    }
    return sum
  }
}
