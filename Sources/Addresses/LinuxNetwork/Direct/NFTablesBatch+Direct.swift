extension NFTablesBatch {
  static let markType: DataType = (19, 4)
  static let protocolType: DataType = (12, 4)
  static let portType: DataType = (13, 4)

  /// The parts' lengths must include their padding to four bytes.
  static func concatenation(_ parts: DataType...) -> DataType {
    parts.reduce((0, 0)) { ($0.number << 6 | $1.number, $0.length + $1.length) }
  }
}
