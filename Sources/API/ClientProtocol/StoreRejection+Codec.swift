import BinaryCodec

extension StoreRejection {
  private enum WireTag {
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
    static let authChangeRejected: UInt8 = 22
    static let comparesTooMuch: UInt8 = 23
    static let quotaExceeded: UInt8 = 24
    static let tooManyQuotas: UInt8 = 25
    static let serviceNotFound: UInt8 = 32
    static let tooManyServices: UInt8 = 33
    static let serviceConflict: UInt8 = 34
    static let addressChangedOrReleasing: UInt8 = 35
    static let servicePinned: UInt8 = 36
    static let serviceUnsettled: UInt8 = 37
    static let serviceNeedsNoQuorum: UInt8 = 38
  }

  // Every rejection is encoded as a code and one number, which is 0 if unused. Only `quotaExceeded`
  // has more: its quota follows the number.
  private var parts: (code: UInt8, number: UInt64) {
    switch self {
    case .compacted(let oldest): (WireTag.compacted, oldest.number)
    case .futureRevision(let current): (WireTag.futureRevision, current.number)
    case .duplicateKey: (WireTag.duplicateKey, 0)
    case .sessionExpired: (WireTag.sessionExpired, 0)
    case .staleSequence(let last): (WireTag.staleSequence, last)
    case .responseForgotten(let revision): (WireTag.responseForgotten, revision.number)
    case .tooManySessions(let limit): (WireTag.tooManySessions, limit)
    case .responseTooLong(let limit): (WireTag.responseTooLong, limit)
    case .comparesTooMuch(let limit): (WireTag.comparesTooMuch, limit)
    case .leaseNotFound(let lease): (WireTag.leaseNotFound, lease.number)
    case .malformed: (WireTag.malformed, 0)
    case .lockLost: (WireTag.lockLost, 0)
    case .leaseExists(let lease): (WireTag.leaseExists, lease.number)
    case .tooManyLeases(let limit): (WireTag.tooManyLeases, limit)
    case .notANumber: (WireTag.notANumber, 0)
    case .numberTooLarge: (WireTag.numberTooLarge, 0)
    case .keyReused: (WireTag.keyReused, 0)
    case .settled: (WireTag.settled, 0)
    case .tooManyOperations(let wait): (WireTag.tooManyOperations, wait)
    case .notSignedIn: (WireTag.notSignedIn, 0)
    case .signInAgain: (WireTag.signInAgain, 0)
    case .forbidden(let privilege): (WireTag.forbidden, UInt64(privilege.rawValue))
    case .auth(let error): (WireTag.authChangeRejected, UInt64(error.rawValue))
    case .quotaExceeded: (WireTag.quotaExceeded, 0)
    case .tooManyQuotas(let limit): (WireTag.tooManyQuotas, limit)
    case .serviceNotFound: (WireTag.serviceNotFound, 0)
    case .servicePinned(let node): (WireTag.servicePinned, node)
    case .serviceUnsettled: (WireTag.serviceUnsettled, 0)
    case .serviceNeedsNoQuorum: (WireTag.serviceNeedsNoQuorum, 0)
    case .addressChangedOrReleasing: (WireTag.addressChangedOrReleasing, 0)
    case .serviceConflict: (WireTag.serviceConflict, 0)
    case .tooManyServices(let limit): (WireTag.tooManyServices, limit)
    }
  }

  func write(to writer: inout ByteWriter) {
    writer.write(parts.code)
    writer.write(parts.number)
    if case .quotaExceeded(let quota) = self { quota.write(to: &writer) }
  }

  init(from reader: inout ByteReader) throws(BinaryDecodingError) {
    let code = try reader.readUInt8()
    let number = try reader.readUInt64()
    switch code {
    case WireTag.compacted: self = .compacted(oldest: Revision(number))
    case WireTag.futureRevision: self = .futureRevision(current: Revision(number))
    case WireTag.duplicateKey: self = .duplicateKey
    case WireTag.sessionExpired: self = .sessionExpired
    case WireTag.staleSequence: self = .staleSequence(last: number)
    case WireTag.responseForgotten: self = .responseForgotten(Revision(number))
    case WireTag.tooManySessions: self = .tooManySessions(limit: number)
    case WireTag.responseTooLong: self = .responseTooLong(limit: number)
    case WireTag.comparesTooMuch: self = .comparesTooMuch(limit: number)
    case WireTag.leaseNotFound: self = .leaseNotFound(LeaseID(number))
    case WireTag.malformed: self = .malformed
    case WireTag.lockLost: self = .lockLost
    case WireTag.leaseExists: self = .leaseExists(LeaseID(number))
    case WireTag.tooManyLeases: self = .tooManyLeases(limit: number)
    case WireTag.notANumber: self = .notANumber
    case WireTag.numberTooLarge: self = .numberTooLarge
    case WireTag.keyReused: self = .keyReused
    case WireTag.settled: self = .settled
    case WireTag.tooManyOperations: self = .tooManyOperations(wait: number)
    case WireTag.notSignedIn: self = .notSignedIn
    case WireTag.signInAgain: self = .signInAgain
    case WireTag.forbidden:
      guard let privilege = UInt8(exactly: number).flatMap({ Privilege(rawValue: $0) }) else {
        throw .unknown("right", value: number)
      }
      self = .forbidden(privilege)
    case WireTag.authChangeRejected:
      guard let error = UInt8(exactly: number).flatMap({ AuthChangeError(rawValue: $0) }) else {
        throw .unknown("auth change error", value: number)
      }
      self = .auth(error)
    case WireTag.quotaExceeded: self = .quotaExceeded(try Quota(from: &reader))
    case WireTag.tooManyQuotas: self = .tooManyQuotas(limit: number)
    case WireTag.serviceNotFound: self = .serviceNotFound
    case WireTag.servicePinned: self = .servicePinned(node: number)
    case WireTag.serviceUnsettled: self = .serviceUnsettled
    case WireTag.serviceNeedsNoQuorum: self = .serviceNeedsNoQuorum
    case WireTag.addressChangedOrReleasing: self = .addressChangedOrReleasing
    case WireTag.serviceConflict: self = .serviceConflict
    case WireTag.tooManyServices: self = .tooManyServices(limit: number)
    default: throw .unknown("refusal", value: UInt64(code))
    }
    guard parts.number == number else { throw .inconsistent("refusal carries a number") }
  }
}
