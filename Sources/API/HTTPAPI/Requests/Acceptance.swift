/// What a client would rather have (RFC 9110, section 12.5.1). JSON is what everybody gets who does
/// not prefer another type by its name.
struct Acceptance {
  /// Weights in thousandths.
  private var json: UInt16 = 0
  private var bytes: UInt16 = 0
  private var events: UInt16 = 0
  private var page: UInt16 = 0

  /// `application/octet-stream`: the value alone.
  var prefersBytes: Bool { bytes > json && bytes >= events }
  /// `text/event-stream`
  var prefersEvents: Bool { events > json && events > bytes }
  /// `text/html`: what browsers ask for, and hardly anybody else.
  var prefersPage: Bool { page > json && page > bytes }

  /// Reads one Accept field; there may be several.
  mutating func read(_ value: Span<UInt8>) {
    var found = self
    value.forEachMember { member in
      let end = member.firstIndex(of: UInt8(ascii: ";")) ?? member.count
      let type = member.extracting(member.trimmed(0..<end))
      let isJSON = type.isField("application/json")
      let isBytes = type.isField("application/octet-stream")
      let isEvents = type.isField("text/event-stream")
      let isPage = type.isField("text/html")
      guard isJSON || isBytes || isEvents || isPage else { return }
      let weight = Self.weight(member.extracting(end..<member.count))
      if isJSON { found.json = weight }
      if isBytes { found.bytes = weight }
      if isEvents { found.events = weight }
      if isPage { found.page = weight }
    }
    self = found
  }

  /// Of `;q=0.8` among other parameters.
  private static func weight(_ parameters: Span<UInt8>) -> UInt16 {
    var at = 0
    while let start = parameters.firstIndex(of: UInt8(ascii: ";"), from: at) {
      at = parameters.firstIndex(of: UInt8(ascii: ";"), from: start + 1) ?? parameters.count
      let parameter = parameters.extracting(parameters.trimmed((start + 1)..<at))
      guard parameter.count > 2, parameter.extracting(0..<2).isField("q=") else { continue }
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
