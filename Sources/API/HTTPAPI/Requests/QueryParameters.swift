internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices

/// The parameters of one request, decoded from its query.
struct QueryParameters {
  private var values: [(name: String, value: Bytes)] = []

  init() {}

  /// Parses `name=value&name=value`; a name without a value means true. Unknown and duplicate
  /// parameters are rejected, so that a misspelled condition is never ignored.
  init(query: Bytes, allowed: [QueryParameter]) throws(ClientError) {
    var (rest, listedKeys) = (query, 0)
    while !rest.isEmpty {
      let pair = rest.prefix { $0 != UInt8(ascii: "&") }
      rest = rest[pair.endIndex...].dropFirst()
      if pair.isEmpty { continue }
      let name = pair.prefix { $0 != UInt8(ascii: "=") }
      let text = String(decoding: name, as: UTF8.self)
      guard let parameter = allowed.first(where: { $0.name == text }) else {
        throw .badRequest("this route has no parameter '\(text)'")
      }
      guard parameter.isList || self[parameter] == nil else {
        throw .badRequest("the parameter '\(text)' is given twice")
      }
      if parameter.isList { listedKeys += 1 }
      guard listedKeys <= Limits.keysPerRead else {
        throw .exceeds("the number of keys in one read", Limits.keysPerRead)
      }
      values.append((text, try PercentEncoding.decode(query: pair[name.endIndex...].dropFirst())))
    }
  }

  subscript(parameter: QueryParameter) -> Bytes? {
    for entry in values where entry.name == parameter.name { return entry.value }
    return nil
  }

  var isEmpty: Bool { values.isEmpty }
  var names: [String] { values.map(\.name) }

  /// Returns all values of a repeated parameter, in request order.
  func all(_ parameter: QueryParameter) -> [Bytes] {
    values.filter { $0.name == parameter.name }.map(\.value)
  }

  /// Parses a Boolean. `true`, `1` and an empty value are true; `false`, `0` and an absent
  /// parameter are false.
  func flag(_ parameter: QueryParameter) throws(ClientError) -> Bool {
    guard let value = self[parameter] else { return false }
    switch String(decoding: value, as: UTF8.self) {
    case "", "true", "1": return true
    case "false", "0": return false
    default: throw .badRequest("\(parameter.name) must be true or false")
    }
  }

  func number(_ parameter: QueryParameter) throws(ClientError) -> UInt64? {
    guard let value = self[parameter] else { return nil }
    guard let number = DecimalParser.read(value) else {
      throw .badRequest("\(parameter.name) is not a whole number, or is negative or too large")
    }
    return number
  }

  /// Parses a revision, which must be less than 2^63.
  func revision(_ parameter: QueryParameter) throws(ClientError) -> Revision? {
    guard let number = try number(parameter) else { return nil }
    guard number < 1 << 63 else {
      throw .badRequest("\(parameter.name) exceeds the maximum revision")
    }
    return Revision(number)
  }

  /// Parses a number from 1 to `limit`.
  func number(_ parameter: QueryParameter, atMost limit: UInt32) throws(ClientError) -> UInt32? {
    guard let number = try number(parameter) else { return nil }
    guard number >= 1, number <= limit else {
      throw .badRequest("\(parameter.name) must be between 1 and \(limit)")
    }
    return UInt32(number)
  }
}

/// Parses the unsigned decimal numbers in paths, queries and headers.
enum DecimalParser {
  /// Returns nil if `digits` is empty, contains a non-digit or overflows 64 bits.
  static func read(_ digits: some Collection<UInt8>) -> UInt64? {
    guard !digits.isEmpty else { return nil }
    var number: UInt64 = 0
    for digit in digits {
      guard UInt8(ascii: "0")...UInt8(ascii: "9") ~= digit else { return nil }
      let (tens, productOverflowed) = number.multipliedReportingOverflow(by: 10)
      let (sum, sumOverflowed) = tens.addingReportingOverflow(UInt64(digit - UInt8(ascii: "0")))
      guard !productOverflowed, !sumOverflowed else { return nil }
      number = sum
    }
    return number
  }
}
