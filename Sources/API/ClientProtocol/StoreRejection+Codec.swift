import BinaryCodec

extension StoreRejection {
  private enum Code {
    static let compacted: UInt8 = 1
    static let futureRevision: UInt8 = 2
    static let duplicateKey: UInt8 = 3
    static let sessionExpired: UInt8 = 4
    static let staleSequence: UInt8 = 5
    static let responseForgotten: UInt8 = 6
    static let tooManySessions: UInt8 = 7
    static let responseTooLong: UInt8 = 8
    static let leaseNotFound: UInt8 = 9
    static let malformed: UInt8 = 10
    static let lockLost: UInt8 = 11
    static let leaseExists: UInt8 = 12
    static let tooManyLeases: UInt8 = 13
    static let notANumber: UInt8 = 14
    static let numberTooLarge: UInt8 = 15
    static let keyReused: UInt8 = 16
    static let settled: UInt8 = 17
    static let tooManyOperations: UInt8 = 18
    static let notSignedIn: UInt8 = 19
    static let signInAgain: UInt8 = 20
    static let forbidden: UInt8 = 21
    static let permissions: UInt8 = 22
    static let comparesTooMuch: UInt8 = 23
    static let serviceNotFound: UInt8 = 32
    static let tooManyServices: UInt8 = 33
    static let serviceConflict: UInt8 = 34
  }

  // Every rejection is encoded as a code and one number, which is 0 if unused.
  private var parts: (code: UInt8, number: UInt64) {
    switch self {
    case .compacted(let oldest): (Code.compacted, oldest.number)
    case .futureRevision(let current): (Code.futureRevision, current.number)
    case .duplicateKey: (Code.duplicateKey, 0)
    case .sessionExpired: (Code.sessionExpired, 0)
    case .staleSequence(let last): (Code.staleSequence, last)
    case .answerForgotten(let revision): (Code.responseForgotten, revision.number)
    case .tooManySessions(let limit): (Code.tooManySessions, limit)
    case .answerTooLong(let limit): (Code.responseTooLong, limit)
    case .comparesTooMuch(let limit): (Code.comparesTooMuch, limit)
    case .leaseNotFound(let lease): (Code.leaseNotFound, lease.number)
    case .malformed: (Code.malformed, 0)
    case .lockLost: (Code.lockLost, 0)
    case .leaseExists(let lease): (Code.leaseExists, lease.number)
    case .tooManyLeases(let limit): (Code.tooManyLeases, limit)
    case .notANumber: (Code.notANumber, 0)
    case .numberTooLarge: (Code.numberTooLarge, 0)
    case .keyReused: (Code.keyReused, 0)
    case .settled: (Code.settled, 0)
    case .tooManyOperations(let wait): (Code.tooManyOperations, wait)
    case .notSignedIn: (Code.notSignedIn, 0)
    case .signInAgain: (Code.signInAgain, 0)
    case .forbidden(let privilege): (Code.forbidden, UInt64(privilege.rawValue))
    case .rights(let error): (Code.permissions, UInt64(error.rawValue))
    case .serviceNotFound: (Code.serviceNotFound, 0)
    case .serviceConflict: (Code.serviceConflict, 0)
    case .tooManyServices(let limit): (Code.tooManyServices, limit)
    }
  }

  func write(to writer: inout ByteWriter) {
    writer.write(parts.code)
    writer.write(parts.number)
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    let number = try reader.readUInt64()
    switch code {
    case Code.compacted: self = .compacted(oldest: Revision(number))
    case Code.futureRevision: self = .futureRevision(current: Revision(number))
    case Code.duplicateKey: self = .duplicateKey
    case Code.sessionExpired: self = .sessionExpired
    case Code.staleSequence: self = .staleSequence(last: number)
    case Code.responseForgotten: self = .answerForgotten(Revision(number))
    case Code.tooManySessions: self = .tooManySessions(limit: number)
    case Code.responseTooLong: self = .answerTooLong(limit: number)
    case Code.comparesTooMuch: self = .comparesTooMuch(limit: number)
    case Code.leaseNotFound: self = .leaseNotFound(LeaseID(number))
    case Code.malformed: self = .malformed
    case Code.lockLost: self = .lockLost
    case Code.leaseExists: self = .leaseExists(LeaseID(number))
    case Code.tooManyLeases: self = .tooManyLeases(limit: number)
    case Code.notANumber: self = .notANumber
    case Code.numberTooLarge: self = .numberTooLarge
    case Code.keyReused: self = .keyReused
    case Code.settled: self = .settled
    case Code.tooManyOperations: self = .tooManyOperations(wait: number)
    case Code.notSignedIn: self = .notSignedIn
    case Code.signInAgain: self = .signInAgain
    case Code.forbidden:
      guard let privilege = UInt8(exactly: number).flatMap({ Privilege(rawValue: $0) }) else {
        throw .unknown("right", value: number)
      }
      self = .forbidden(privilege)
    case Code.permissions:
      guard let error = UInt8(exactly: number).flatMap({ AuthChangeError(rawValue: $0) }) else {
        throw .unknown("auth change error", value: number)
      }
      self = .rights(error)
    case Code.serviceNotFound: self = .serviceNotFound
    case Code.serviceConflict: self = .serviceConflict
    case Code.tooManyServices: self = .tooManyServices(limit: number)
    default: throw .unknown("refusal", value: UInt64(code))
    }
    guard parts.number == number else { throw .inconsistent("refusal carries a number") }
  }
}
