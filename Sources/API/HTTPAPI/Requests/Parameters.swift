internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// The parameters of one request, decoded from its query.
struct Parameters {
  private var values: [(name: String, value: Bytes)] = []

  init() {}

  /// Reads `name=value&name=value`; a name alone stands for true. What the route does not take, or
  /// is given twice, is refused: a misspelt condition must not be ignored.
  init(query: Bytes, allowed: [Parameter]) throws(ClientError) {
    for pair in query.split(separator: UInt8(ascii: "&")) {
      let name = pair.prefix { $0 != UInt8(ascii: "=") }
      let text = String(decoding: name, as: UTF8.self)
      guard let parameter = allowed.first(where: { $0.name == text }) else {
        throw .badRequest("this route has no parameter '\(text)'")
      }
      guard parameter.isList || self[parameter] == nil else {
        throw .badRequest("the parameter '\(text)' is given twice")
      }
      values.append((text, try PercentEncoding.decode(query: pair[name.endIndex...].dropFirst())))
    }
  }

  subscript(parameter: Parameter) -> Bytes? {
    for held in values where held.name == parameter.name { return held.value }
    return nil
  }

  var names: [String] { values.map(\.name) }

  /// What was given for it, in that order.
  func all(_ parameter: Parameter) -> [Bytes] {
    values.filter { $0.name == parameter.name }.map(\.value)
  }

  /// Absent: false; `true`, `1` and nothing after the name: true; `false` and `0`: false.
  func flag(_ parameter: Parameter) throws(ClientError) -> Bool {
    guard let value = self[parameter] else { return false }
    switch String(decoding: value, as: UTF8.self) {
    case "", "true", "1": return true
    case "false", "0": return false
    default: throw .badRequest("\(parameter.name) must be true or false")
    }
  }

  func number(_ parameter: Parameter) throws(ClientError) -> UInt64? {
    guard let value = self[parameter] else { return nil }
    guard let number = Decimal.read(value) else {
      throw .badRequest("\(parameter.name) is not a whole number, or is negative or too large")
    }
    return number
  }

  /// A revision that there can be.
  func revision(_ parameter: Parameter) throws(ClientError) -> Revision? {
    guard let number = try number(parameter) else { return nil }
    guard number < 1 << 63 else {
      throw .badRequest("\(parameter.name) exceeds the maximum revision")
    }
    return Revision(number)
  }

  /// A number from 1 to `most`.
  func number(_ parameter: Parameter, atMost most: UInt32) throws(ClientError) -> UInt32? {
    guard let number = try number(parameter) else { return nil }
    guard number >= 1, number <= most else {
      throw .badRequest("\(parameter.name) must be between 1 and \(most)")
    }
    return UInt32(number)
  }
}

/// Numbers as the API's paths, queries and headers write them.
enum Decimal {
  /// Nil unless `digits` are all digits, at least one, and fit 64 bits.
  static func read(_ digits: some Collection<UInt8>) -> UInt64? {
    guard !digits.isEmpty else { return nil }
    var number: UInt64 = 0
    for digit in digits {
      guard UInt8(ascii: "0")...UInt8(ascii: "9") ~= digit else { return nil }
      let (tens, overTens) = number.multipliedReportingOverflow(by: 10)
      let (sum, overSum) = tens.addingReportingOverflow(UInt64(digit - UInt8(ascii: "0")))
      guard !overTens, !overSum else { return nil }
      number = sum
    }
    return number
  }
}
