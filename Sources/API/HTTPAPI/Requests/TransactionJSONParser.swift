internal import BinaryCodec
internal import ClientProtocol
internal import ClientServices
internal import JSONText

/// Parses the body of `POST /v1/txn`:
///
///     {"compare":[{"key":"a","relation":"equal","mod_revision":7}],
///      "success":[{"put":{"key":"a","value":"x"}},{"delete":{"prefix":"tmp/"}}],
///      "failure":[{"range":{"key":"a"}},{"txn":{…}}]}
///
/// Unknown fields are rejected, so that a misspelled condition is never ignored.
struct TransactionJSONParser {
  var scanner: JSONScanner
  let limits: Limits
  /// See `Request.hasEmptyPrefixOrStart`.
  var hasEmptyPrefixOrStart = false
  private var operations = 0
  /// The maximum nesting depth, which matches that of the binary command encoding.
  private static let nesting = 8

  init(_ body: Bytes, _ limits: Limits) {
    scanner = JSONScanner(body)
    self.limits = limits
  }

  mutating func read() throws(ClientError) -> Transaction {
    do throws(TransactionParseError) {
      let transaction = try transaction(depth: 1)
      do throws(JSONError) { try scanner.finish() } catch { throw .json(error) }
      return transaction
    } catch {
      switch error {
      case .json(let jsonError): throw .badRequest("invalid transaction: \(jsonError)")
      case .rejected(let error): throw error
      }
    }
  }

  private mutating func transaction(depth: Int) throws(TransactionParseError) -> Transaction {
    guard depth <= Self.nesting else {
      throw .rejected(.exceeds("transaction_nesting", Self.nesting))
    }
    var transaction = Transaction(compare: [], success: [], failure: [])
    try object { reader, name throws(TransactionParseError) in
      switch name {
      case "compare":
        try reader.array { reader throws(TransactionParseError) in
          transaction.compare.append(try reader.comparison())
        }
      case "success":
        try reader.array { reader throws(TransactionParseError) in
          transaction.success.append(try reader.step(depth: depth))
        }
      case "failure":
        try reader.array { reader throws(TransactionParseError) in
          transaction.failure.append(try reader.step(depth: depth))
        }
      default: return false
      }
      return true
    }
    return transaction
  }

  private mutating func comparison() throws(TransactionParseError) -> Comparison {
    try countOperation()
    var range = KeyRangeFields()
    var relation = Comparison.Relation.equal
    var target: Comparison.Target?
    try object { reader, name throws(TransactionParseError) in
      if try range.readField(name, &reader) { return true }
      if name == "relation" {
        relation = try Comparison.Relation(name: try reader.text())
        return true
      }
      guard let found = try reader.target(name) else { return false }
      guard target == nil else { throw .badRequest("a comparison must have exactly one target") }
      target = found
      return true
    }
    guard let target else {
      throw .badRequest("a comparison needs version, create_revision, mod_revision, value or lease")
    }
    return Comparison(range: try range.range(limits), relation: relation, target: target)
  }

  private mutating func target(_ name: String) throws(TransactionParseError) -> Comparison.Target? {
    switch name {
    case "version": .version(try number())
    case "create_revision": .createRevision(Revision(try number()))
    case "mod_revision": .modRevision(Revision(try number()))
    case "lease": .lease(try number())
    case "value": .value(try bytes())
    case "value_b64": .value(try base64())
    default: nil
    }
  }

  private mutating func step(depth: Int) throws(TransactionParseError) -> Transaction.Step {
    var step: Transaction.Step?
    try object { reader, name throws(TransactionParseError) in
      guard step == nil else {
        throw .badRequest("an operation must have only one of put, delete, range and txn")
      }
      switch name {
      case "put": step = .put(try reader.put())
      case "delete": step = .delete(try reader.delete())
      case "range": step = .range(try reader.range())
      case "txn": step = .transaction(try reader.transaction(depth: depth + 1))
      default: return false
      }
      return true
    }
    try countOperation()
    guard let step else { throw .badRequest("an operation must be put, delete, range or txn") }
    return step
  }

  /// Counts one comparison or operation, and throws if the transaction has too many.
  private mutating func countOperation() throws(TransactionParseError) {
    operations += 1
    guard operations <= limits.transactionOperations else {
      throw .rejected(.exceeds("transaction_operations", limits.transactionOperations))
    }
  }
}

/// A syntax or validation error in a transaction request.
enum TransactionParseError: Error {
  case json(JSONError)
  case rejected(ClientError)

  static func badRequest(_ message: String) -> TransactionParseError {
    .rejected(.badRequest(message))
  }
}

extension Comparison.Relation {
  fileprivate init(name: String) throws(TransactionParseError) {
    switch name {
    case "equal", "=": self = .equal
    case "not_equal", "!=": self = .notEqual
    case "less", "<": self = .less
    case "greater", ">": self = .greater
    default: throw .badRequest("relation must be equal, not_equal, less or greater")
    }
  }
}
