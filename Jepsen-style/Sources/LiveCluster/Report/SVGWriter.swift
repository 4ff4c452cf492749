/// Builds an SVG document from rectangles, lines and text.
struct SVGWriter {
  private var body = ""
  let width: Double
  let height: Double

  init(width: Double, height: Double) {
    self.width = width
    self.height = height
  }

  /// The alignment of text relative to its coordinates.
  enum TextAnchor: String {
    case start, middle, end
  }

  mutating func rectangle(
    x: Double, y: Double, width: Double, height: Double, fill: String, opacity: Double = 1,
    tooltip: String = ""
  ) {
    let title = tooltip.isEmpty ? "" : "<title>\(Self.escaped(tooltip))</title>"
    body +=
      "<rect x=\"\(x.oneDecimal)\" y=\"\(y.oneDecimal)\" width=\"\(max(0, width).oneDecimal)\" "
      + "height=\"\(max(0, height).oneDecimal)\" fill=\"\(fill)\" fill-opacity=\"\(opacity)\">"
      + "\(title)</rect>\n"
  }

  mutating func line(
    from a: (x: Double, y: Double), to b: (x: Double, y: Double), stroke: String = "#ddd"
  ) {
    body +=
      "<line x1=\"\(a.x.oneDecimal)\" y1=\"\(a.y.oneDecimal)\" x2=\"\(b.x.oneDecimal)\" "
      + "y2=\"\(b.y.oneDecimal)\" stroke=\"\(stroke)\"/>\n"
  }

  mutating func polyline(_ points: [(x: Double, y: Double)], stroke: String) {
    let text = points.map { "\($0.x.oneDecimal),\($0.y.oneDecimal)" }.joined(separator: " ")
    body +=
      "<polyline points=\"\(text)\" fill=\"none\" stroke=\"\(stroke)\" "
      + "stroke-width=\"1.5\"/>\n"
  }

  mutating func text(
    _ text: String, x: Double, y: Double, anchor: TextAnchor = .start, size: Int = 11,
    fill: String = "#333"
  ) {
    body +=
      "<text x=\"\(x.oneDecimal)\" y=\"\(y.oneDecimal)\" text-anchor=\"\(anchor.rawValue)\" "
      + "font-size=\"\(size)\" fill=\"\(fill)\">\(Self.escaped(text))</text>\n"
  }

  /// The complete SVG document.
  var document: String {
    """
    <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 \(width.oneDecimal) \(height.oneDecimal)" \
    width="\(width.oneDecimal)" height="\(height.oneDecimal)" font-family="sans-serif">
    <rect width="100%" height="100%" fill="white"/>
    \(body)</svg>

    """
  }

  static func escaped(_ text: String) -> String {
    var escaped = ""
    for character in text {
      switch character {
      case "&": escaped += "&amp;"
      case "<": escaped += "&lt;"
      case ">": escaped += "&gt;"
      case "\"": escaped += "&quot;"
      default: escaped.append(character)
      }
    }
    return escaped
  }
}
